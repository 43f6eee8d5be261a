// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package definitions

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/goddard-mq/goddard/internal/text/textvalue"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Settings of topics and of consumer groups.
type (
	topicConfig = protocol.TopicConfig
	groupConfig = protocol.SubscriptionGroupConfig
)

// field is a key of an entry with a single value.
type field[C any] struct {
	key string
	get func(*C) string
	set func(*C, string) error
}

// kind describes the entries of topics or of groups.
type kind[C any] struct {
	noun        string
	fields      []field[C]
	create      func(name string) *C // with the defaults
	checkName   func(name string) error
	attributes  func(*C) *map[string]string
	protections func(*C) []protection
	placed      bool // A new one may get only some of the broker groups.
}

func number[C any, N int32 | int64](key string, low, high N, at func(*C) *N) field[C] {
	return field[C]{key, func(c *C) string { return strconv.FormatInt(int64(*at(c)), 10) }, func(c *C, text string) error {
		n, err := textvalue.Int(text, 64)
		if err != nil || n < int64(low) || n > int64(high) {
			return fmt.Errorf("want a whole number from %d to %d", low, high)
		}
		*at(c) = N(n)
		return nil
	}}
}

// withUnit returns a field that accepts a duration, too. The field f holds a number of units.
func withUnit[C any](unit time.Duration, f field[C]) field[C] {
	return field[C]{f.key, f.get, func(c *C, text string) error {
		text, err := textvalue.WithoutUnit(text, unit)
		if err != nil {
			return err
		}
		return f.set(c, text)
	}}
}

func flag[C any](key string, at func(*C) *bool) field[C] {
	return field[C]{key, func(c *C) string { return strconv.FormatBool(*at(c)) }, func(c *C, text string) (err error) {
		if *at(c), err = textvalue.Bool(text); err != nil {
			return errors.New("want true or false")
		}
		return nil
	}}
}

// jsonText is a field whose value is a text with RocketMQ's JSON.
func jsonText[C, V any](key string, at func(*C) *V) field[C] {
	return field[C]{key, func(c *C) string {
		if text := string(javajson.Marshal(at(c), javajson.Standard)); text != "null" && text != "[]" {
			return text
		}
		return ""
	}, func(c *C, text string) error {
		var v V
		if err := javajson.UnmarshalUntrusted([]byte(text), &v); err != nil {
			return fmt.Errorf("want JSON in quotes, as 'goddard cluster export' writes it: %w", err)
		}
		*at(c) = v
		return nil
	}}
}

var permissions = []string{protocol.PermReadWrite: "rw", protocol.PermRead: "r", protocol.PermWrite: "w", 0: "none"}

var permission = field[topicConfig]{"perm", func(c *topicConfig) string {
	if c.Perm >= 0 && int(c.Perm) < len(permissions) && permissions[c.Perm] != "" {
		return permissions[c.Perm]
	}
	return strconv.Itoa(int(c.Perm))
}, func(c *topicConfig, text string) error {
	n, err := textvalue.Int(text, 32)
	if i := slices.Index(permissions, strings.ToLower(text)); i >= 0 && text != "" {
		n, err = int64(i), nil
	}
	if c.Perm = int32(n); err != nil || !protocol.ValidPerm(c.Perm) {
		return errors.New("want rw, r, w or none")
	}
	return nil
}}

// unset is the number of queues of a topic until its entry has named it.
const unset = -1

var topics = kind[topicConfig]{
	noun: "topic", checkName: protocol.CheckTopic, protections: topicProtections, placed: true,
	create: func(name string) *topicConfig {
		c := protocol.NewTopicConfig(name)
		c.ReadQueueNums, c.WriteQueueNums = unset, unset
		return c
	},
	attributes: func(c *topicConfig) *map[string]string { return &c.Attributes },
	fields: []field[topicConfig]{
		number("readQueues", 0, protocol.MaxQueues, func(c *topicConfig) *int32 { return &c.ReadQueueNums }),
		number("writeQueues", 0, protocol.MaxQueues, func(c *topicConfig) *int32 { return &c.WriteQueueNums }),
		permission,
		flag("order", func(c *topicConfig) *bool { return &c.Order }),
		{"filterType", func(c *topicConfig) string { return string(cmp.Or(c.TopicFilterType, protocol.SingleTag)) }, func(c *topicConfig, text string) error {
			if c.TopicFilterType = protocol.TopicFilterType(text); c.TopicFilterType != protocol.SingleTag && c.TopicFilterType != protocol.MultiTag {
				return fmt.Errorf("want %s or %s", protocol.SingleTag, protocol.MultiTag)
			}
			return nil
		}},
		number("sysFlag", math.MinInt32, math.MaxInt32, func(c *topicConfig) *int32 { return &c.TopicSysFlag }),
	},
}

var groups = kind[groupConfig]{
	noun: "group", checkName: protocol.CheckGroup, create: protocol.NewSubscriptionGroupConfig, protections: groupProtections,
	attributes: func(c *groupConfig) *map[string]string { return &c.Attributes },
	fields: []field[groupConfig]{
		flag("enable", func(c *groupConfig) *bool { return &c.ConsumeEnable }),
		flag("broadcast", func(c *groupConfig) *bool { return &c.ConsumeBroadcastEnable }),
		flag("orderly", func(c *groupConfig) *bool { return &c.ConsumeMessageOrderly }),
		number("retryMax", -1, math.MaxInt32, func(c *groupConfig) *int32 { return &c.RetryMaxTimes }),
		number("retryQueues", 0, protocol.MaxQueues, func(c *groupConfig) *int32 { return &c.RetryQueueNums }),
		jsonText("retryPolicy", func(c *groupConfig) **protocol.GroupRetryPolicy { return &c.GroupRetryPolicy }),
		flag("consumeFromMin", func(c *groupConfig) *bool { return &c.ConsumeFromMinEnable }),
		flag("notifyMembers", func(c *groupConfig) *bool { return &c.NotifyConsumerIDsChangedEnable }),
		withUnit(time.Minute,
			number("timeoutMinutes", 0, math.MaxInt32, func(c *groupConfig) *int32 { return &c.ConsumeTimeoutMinute })),
		number("brokerId", 0, math.MaxInt64, func(c *groupConfig) *int64 { return &c.BrokerID }),
		number("slowBrokerId", 0, math.MaxInt64, func(c *groupConfig) *int64 { return &c.WhichBrokerWhenConsumeSlowly }),
		number("sysFlag", math.MinInt32, math.MaxInt32, func(c *groupConfig) *int32 { return &c.GroupSysFlag }),
		jsonText("subscriptions", func(c *groupConfig) *[]protocol.SimpleSubscriptionData { return &c.SubscriptionDataSet }),
	},
}

// difference is a key whose value differs between two settings.
type difference struct{ key, old, value string }

// differences returns the fields in which c differs from old. Equal numbers of queues for reading and writing become one field.
func (k *kind[C]) differences(old, c *C) (list []difference) {
	for _, f := range k.fields {
		if before, value := f.get(old), f.get(c); before != value && (before != "" || f.key != "retryPolicy" || value != f.get(k.create(""))) {
			list = append(list, difference{f.key, before, value})
		}
	}
	if len(list) > 1 && list[0].key == "readQueues" && list[1] == (difference{"writeQueues", list[0].old, list[0].value}) {
		list = list[1:]
		list[0].key = "queues"
	}
	return list
}

// attributeDifferences is differences for the attributes. A missing one has the value "".
func (k *kind[C]) attributeDifferences(old, c *C) (list []difference) {
	before, after := *k.attributes(old), *k.attributes(c)
	for _, change := range slices.Sorted(maps.Keys(protocol.AttributeChanges(before, after))) {
		key := change[1:]
		list = append(list, difference{key, before[key], after[key]})
	}
	return list
}

// describe returns how c differs from old as a text: "queues 4 -> 8, perm rw -> r". If isNew, old has the defaults, and is not named.
func (k *kind[C]) describe(old, c *C, isNew bool) string {
	var parts []string
	for _, d := range slices.Concat(k.differences(old, c), k.attributeDifferences(old, c)) {
		if isNew {
			parts = append(parts, d.key+" "+d.value)
		} else {
			parts = append(parts, fmt.Sprintf("%s %s -> %s", d.key, cmp.Or(d.old, "unset"), cmp.Or(d.value, "unset")))
		}
	}
	return strings.Join(parts, ", ")
}
