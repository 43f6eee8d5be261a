// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package topicadmin

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/text/textvalue"
	"github.com/goddard-mq/goddard/internal/wire/attr"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Values of Retention.Source.
const (
	RetentionOfTopic  = "topic"  // the topic's attribute reserve.time
	RetentionOfBroker = "broker" // the broker's setting fileReservedTime
	RetentionOfTier   = "tier"   // a tiered topic without reserve.time keeps its messages for ever
)

// Retention is how long a broker keeps the messages of a topic.
type Retention struct {
	Source   string `json:"source" enum:"topic|broker|tier" doc:"where the retention time comes from: the topic's reserve.time, the broker's fileReservedTime, or the tiered store, which has no limit"`
	Hours    *int64 `json:"hours,omitempty" doc:"retention time in hours; absent if there is no limit, or if the broker's settings cannot be read"`
	MaxBytes int64  `json:"brokerMaxBytes,omitempty" doc:"size of all topics together above which the broker removes messages earlier (fileReservedBytes); absent if there is no such limit"`
}

// RetentionOf returns the retention of a topic with some attributes. fileReservedTime is the setting of its broker, or
// "" if that setting is unknown.
func RetentionOf(attributes map[string]string, fileReservedTime string) Retention {
	if own, err := strconv.ParseInt(attributes[attr.ReserveTime], 10, 64); err == nil && own > 0 {
		return Retention{Source: RetentionOfTopic, Hours: &own}
	}
	if local, err := strconv.ParseInt(attributes[attr.LocalTime], 10, 64); err == nil && local >= 0 {
		return Retention{Source: RetentionOfTier}
	}
	r := Retention{Source: RetentionOfBroker}
	if hours, err := strconv.ParseInt(fileReservedTime, 10, 64); err == nil {
		r.Hours = &hours
	}
	return r
}

// Time returns the retention time with a unit, such as 7d. It returns "" if r.Hours is nil.
func (r Retention) Time() string {
	if r.Hours == nil {
		return ""
	}
	return textvalue.FormatHours(*r.Hours)
}

// ConfigsWithRetention is like TopicConfigs, but also returns the retention at each broker in configs. If the settings
// of a broker cannot be read, for example without the right, its retention has only what the topic defines.
func ConfigsWithRetention(
	ctx context.Context, a *admin.Conn, t admin.Target, topic string,
) (configs map[string]*protocol.TopicConfig, retentions map[string]Retention, err error) {
	masters, err := a.MastersOfTopic(ctx, t, topic)
	if err != nil {
		return nil, nil, err
	}
	awaitConfigs := admin.Start(func() (map[string]*protocol.TopicConfig, error) { return configsAt(ctx, a, masters, topic) })
	answers, _ := admin.Each("ask for the settings", masters, func(b admin.Broker) (map[string]string, error) {
		return a.SettingsAt(ctx, admin.NodeSettings(admin.Node{Broker: b}))
	})
	settings := map[string]map[string]string{}
	for i, values := range answers {
		settings[masters[i].Name] = values
	}
	configs, err = awaitConfigs()
	retentions = map[string]Retention{}
	for broker, cfg := range configs {
		retentions[broker] = retentionAt(settings[broker], cfg.Attributes)
	}
	return configs, retentions, err
}

// retentionAt returns the retention of a topic at a broker. The broker's settings are nil if they are unknown.
func retentionAt(settings, attributes map[string]string) Retention {
	maxBytes, isGoddard := settings["fileReservedBytes"]
	if settings != nil && !isGoddard && settings["messageStorePlugIn"] == "" {
		attributes = nil // a Java broker reads reserve.time only in its plug-in for tiered storage
	}
	r := RetentionOf(attributes, settings["fileReservedTime"])
	r.MaxBytes, _ = strconv.ParseInt(maxBytes, 10, 64)
	return r
}

// DefaultRetention is what a user writes for a topic without a retention time of its own.
const DefaultRetention = "default"

// ParseRetention reads a duration with a unit, or DefaultRetention, and returns the hours. It returns 0 for
// DefaultRetention. A time of zero is refused, because brokers would not take it to mean "keep nothing".
func ParseRetention(text string) (hours int64, err error) {
	if strings.EqualFold(text, DefaultRetention) {
		return 0, nil
	}
	hours, err = textvalue.Int(attr.WithoutUnit(attr.ReserveTime, text), 64)
	if err != nil || hours < 1 {
		return 0, errors.New("want a whole number of hours from 1h, such as 36h or 7d, or the word default; 36500d never expires")
	}
	if _, err := textvalue.Int(text, 64); err == nil {
		return 0, fmt.Errorf("the unit is missing: write %dh for hours, or %[1]dd for days", hours)
	}
	return hours, nil
}

// SetRetention adds a result of ParseRetention to the changes of a topic's attributes. old has the attributes before
// the changes. SetRetention reports whether the attribute gets another value, or an assumed one becomes a choice.
func SetRetention(changes, old map[string]string, hours int64) (differs bool) {
	before, had := old[attr.ReserveTime]
	_, marked := old[attr.ReserveAssumed]
	if marked {
		changes["-"+attr.ReserveAssumed] = ""
	}
	if hours > 0 {
		value := strconv.FormatInt(hours, 10)
		changes["+"+attr.ReserveTime] = value
		return value != before || marked
	}
	if had { // brokers refuse to remove an attribute that the topic lacks
		changes["-"+attr.ReserveTime] = ""
	}
	return had || marked
}
