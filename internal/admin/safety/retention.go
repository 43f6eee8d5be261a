// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package safety

import (
	"cmp"
	"context"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/topicadmin"
	"github.com/goddard-mq/goddard/internal/config"
	"github.com/goddard-mq/goddard/internal/wire/attr"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// SettingsCosts returns the Costs of new values of broker settings.
func SettingsCosts(ctx context.Context, a *admin.Conn, t admin.Target, values map[string]string) *Costs {
	return Assess(ctx, a, t, &protocol.ProposedChange{Settings: values})
}

// refusalLevel is the setting with the disk usage above which brokers refuse sends.
const refusalLevel = "diskSpaceWarningLevelRatio"

// StorageLimits returns a warning for each of config.StorageLimits that is lowered, and for a lower refusalLevel.
func StorageLimits(ctx context.Context, a *admin.Conn, t admin.Target, values map[string]string) (Warnings, error) {
	isSet := func(key string) bool { return values[key] != "" }
	if !isSet(refusalLevel) && !slices.ContainsFunc(config.StorageLimits, isSet) {
		return nil, nil
	}
	brokers, err := a.BrokerSettings(ctx, t)
	var running []map[string]string
	for _, b := range brokers {
		running = append(running, b.Values)
	}
	var all Warnings
	for _, key := range LimitSettings() {
		if w := LoweredSetting(key, running, values); w != nil {
			all = append(all, *w)
		}
	}
	return all, err
}

// LimitSettings returns the keys for which LoweredSetting can return a warning.
func LimitSettings() []string { return append(slices.Clone(config.StorageLimits), refusalLevel) }

// LoweredSetting returns a warning if values lower one of LimitSettings at some broker, and otherwise nil. running has
// the present settings of each broker.
func LoweredSetting(key string, running []map[string]string, values map[string]string) *Warning {
	var mild *Warning
	for _, old := range running {
		switch {
		case !lowers(key, old[key], values[key]):
		case key == refusalLevel:
			if level := usedRefusalLevel(values[key]); level < usedRefusalLevel(old[key]) {
				return &Warning{Sends, protocol.Say(
					"with %s=%s instead of %s, brokers refuse all sends while their disk is more than %d %% full",
					key, values[key], old[key], level)}
			}
		case key == "diskSpaceCleanForciblyRatio" && holdsUnread(old, values):
			mild = &Warning{Retention, protocol.Say(
				"with %s=%s instead of %s, brokers soon delete older messages, except unexpired ones that a group holds",
				key, values[key], old[key])}
		default:
			return StorageLimit(key, old[key], values[key])
		}
	}
	return mild
}

// usedRefusalLevel returns the percentage that brokers use for a value of refusalLevel. They keep it between 35 and 90.
func usedRefusalLevel(value string) int {
	n, _ := strconv.Atoi(strings.TrimSpace(value))
	return min(max(n, 35), 90)
}

// holdsUnread reports whether a broker certainly has holdUnreadMessages after its settings have got new values.
func holdsUnread(old, values map[string]string) bool {
	const key = "holdUnreadMessages"
	if value, set := values[key]; set {
		return value == "true"
	}
	return old[key] == "true"
}

// StorageLimit returns a warning if the new value of one of config.StorageLimits is lower, and otherwise nil.
func StorageLimit(key, old, value string) *Warning {
	if !lowers(key, old, value) {
		return nil
	}
	if key != "fileReservedTime" { // Only a chosen time is a promise to delete. Otherwise, held messages stay while they fit.
		return &Warning{Retention, protocol.Say(
			"with %s=%s instead of %s, brokers soon delete older messages, and may delete unread ones too",
			key, value, old)}
	}
	return &Warning{Retention, protocol.Say(
		"with %s=%s instead of %s, brokers soon delete older messages, whether or not they were consumed",
		key, value, old)}
}

// lowers reports whether a new value of a limit is lower. fileReservedBytes=0 means no limit.
func lowers(key, old, value string) bool {
	limit := func(text string) int64 {
		n, err := strconv.ParseInt(config.WithoutUnit(key, strings.TrimSpace(text)), 10, 64)
		if err != nil || n == 0 && key == "fileReservedBytes" {
			return math.MaxInt64 // the broker refuses what is not a number
		}
		return n
	}
	return limit(value) < limit(old)
}

// retention returns a warning if attributes shorten the retention time of a topic. Removing one can do so, too.
func (c *Checker) retention(before, changed Configs) Warnings {
	for _, broker := range admin.SortedKeys(changed) {
		old, cfg := before[broker], changed[broker]
		unchanged := func(name string) bool { return old.Attributes[name] == cfg.Attributes[name] }
		if old == nil || (unchanged(attr.ReserveTime) && unchanged(attr.LocalTime)) {
			continue
		}
		for _, s := range c.settings() {
			general := s.Values["fileReservedTime"]
			if next := retentionHours(cfg, cmp.Or(c.Settings["fileReservedTime"], general)); s.Values["brokerName"] == broker && next < retentionHours(old, general) {
				return Warnings{{Retention, protocol.Say(
					"topic %s: with these attributes, brokers soon delete its messages that are older than %s, whether or not they were consumed",
					cfg.TopicName, counted(next, protocol.Say("1 hour"), protocol.Say("%d hours", next)))}}
			}
		}
	}
	return nil
}

// retentionHours returns how long brokers with a value of fileReservedTime keep the messages of a topic.
func retentionHours(cfg *protocol.TopicConfig, general string) int64 {
	switch r := topicadmin.RetentionOf(cfg.Attributes, general); {
	case r.Source == topicadmin.RetentionOfTier:
		return math.MaxInt64
	case r.Hours == nil: // brokers refuse a setting that is not a number
		return 0
	default:
		return *r.Hours
	}
}

// tier returns a warning if a topic becomes tiered, and some brokers have no tiered store.
func (c *Checker) tier(before, changed Configs) Warnings {
	for broker, cfg := range changed {
		hours := cfg.Attributes[attr.LocalTime]
		old := before[broker]
		unchanged := old != nil && old.Attributes[attr.LocalTime] == hours
		if hours == "" || hours == "-1" || unchanged {
			continue
		}
		var without []string
		for _, s := range c.settings() {
			if s.Values["tieredStoreURL"] == "" {
				without = append(without, s.Server)
			}
		}
		if len(without) > 0 {
			return Warnings{{NoTier, protocol.Say(
				"tieredStoreURL is not set at %s: until it is, no log file with messages of topic %s is removed there",
				strings.Join(without, ", "), cfg.TopicName)}}
		}
	}
	return nil
}
