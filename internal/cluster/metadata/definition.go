// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package metadata

import (
	"bytes"
	"encoding/json"
	"maps"
	"slices"
	"sync"

	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Definition is the desired state of a topic or a consumer group: on which broker groups it exists, and with which settings. Settings are
// the results of TopicSettings or GroupSettings, so equal ones have the same bytes.
type Definition struct {
	Settings json.RawMessage `json:"settings"`
	// Groups are the broker groups that have it, sorted. nil: all, also those that are added later.
	Groups []string `json:"groups,omitempty"`
	// Except has the settings of broker groups that differ.
	Except map[string]json.RawMessage `json:"except,omitempty"`
	// AutoCreated is the Unix time in milliseconds at which a master has reported that a send created the topic. It is
	// 0 if the topic came to be in another way.
	AutoCreated int64 `json:"autoCreated,omitempty"`
}

// Topic and Group are the values of the kinds Topics and Groups.
type (
	Topic = Definition
	Group = Definition
)

// On returns the settings on a broker group, or nil if the definition does not include this group.
func (d *Definition) On(group string) json.RawMessage {
	if d.Groups != nil && !slices.Contains(d.Groups, group) {
		return nil
	}
	if own, found := d.Except[group]; found {
		return own
	}
	return d.Settings
}

// Set changes the settings on a broker group, and includes this group. all are the broker groups of the cluster. Settings becomes what most
// of the included groups have.
func (d *Definition) Set(group string, settings []byte, all []string) {
	d.SetAll(map[string][]byte{group: settings}, all)
}

// SetAll is like Set for several broker groups.
func (d *Definition) SetAll(byGroup map[string][]byte, all []string) {
	each := d.each(all)
	for group, settings := range byGroup {
		each[group] = settings
	}
	if d.Groups != nil {
		d.Groups = slices.Sorted(maps.Keys(each))
	}
	d.spread(each)
}

// Remove excludes a broker group and those that are not in all, and reports whether any is left.
func (d *Definition) Remove(group string, all []string) (left bool) {
	each := d.each(all)
	maps.DeleteFunc(each, func(other string, _ json.RawMessage) bool { return other == group || !slices.Contains(all, other) })
	d.Groups = slices.Sorted(maps.Keys(each))
	d.spread(each)
	return len(each) > 0
}

// each returns the settings of each included broker group.
func (d *Definition) each(all []string) map[string]json.RawMessage {
	if d.Groups != nil {
		all = d.Groups
	}
	each := make(map[string]json.RawMessage, len(all))
	for _, group := range all {
		each[group] = d.On(group)
	}
	maps.Copy(each, d.Except)
	return each
}

// spread sets Settings and Except.
func (d *Definition) spread(each map[string]json.RawMessage) {
	count := map[string]int{}
	for _, settings := range each {
		count[string(settings)]++
	}
	for _, group := range slices.Sorted(maps.Keys(each)) {
		if count[string(each[group])] > count[string(d.Settings)] {
			d.Settings = each[group]
		}
	}
	maps.DeleteFunc(each, func(_ string, settings json.RawMessage) bool { return bytes.Equal(settings, d.Settings) })
	d.Except = each
}

// topicSettings is the JSON of the settings of a topic.
type topicSettings struct {
	Read       int32                    `json:"read"`
	Write      int32                    `json:"write"`
	Perm       int32                    `json:"perm"`
	Order      bool                     `json:"order,omitempty"`
	Filter     protocol.TopicFilterType `json:"filter,omitempty"`
	SysFlag    int32                    `json:"sysFlag,omitempty"`
	Attributes map[string]string        `json:"attributes,omitempty"`
}

var defaultFilter = protocol.NewTopicConfig("").TopicFilterType

// TopicSettings encodes the settings of a topic, without its name.
func TopicSettings(c *protocol.TopicConfig) json.RawMessage {
	s := topicSettings{c.ReadQueueNums, c.WriteQueueNums, c.Perm, c.Order, c.TopicFilterType, c.TopicSysFlag, c.Attributes}
	if s.Filter == defaultFilter {
		s.Filter = ""
	}
	b, _ := json.Marshal(s) // no field can fail
	return b
}

// TopicConfig decodes the result of TopicSettings.
func TopicConfig(name string, settings []byte) (*protocol.TopicConfig, error) {
	s := topicSettings{Filter: defaultFilter, Attributes: map[string]string{}}
	err := json.Unmarshal(settings, &s)
	return &protocol.TopicConfig{TopicName: name, ReadQueueNums: s.Read, WriteQueueNums: s.Write, Perm: s.Perm, Order: s.Order,
		TopicFilterType: s.Filter, TopicSysFlag: s.SysFlag, Attributes: s.Attributes}, err
}

var defaultGroupFields = sync.OnceValue(func() map[string]json.RawMessage { return groupFields(protocol.NewSubscriptionGroupConfig("")) })

func groupFields(c *protocol.SubscriptionGroupConfig) (fields map[string]json.RawMessage) {
	_ = json.Unmarshal(javajson.Marshal(c, javajson.Standard), &fields) // it is an object
	return fields
}

// GroupSettings encodes the settings of a consumer group that differ from RocketMQ's defaults, without its name.
func GroupSettings(c *protocol.SubscriptionGroupConfig) json.RawMessage {
	fields := groupFields(c)
	maps.DeleteFunc(fields, func(key string, value json.RawMessage) bool {
		return key == "groupName" || bytes.Equal(value, defaultGroupFields()[key]) || string(value) == "null" || string(value) == "[]"
	})
	b, _ := json.Marshal(fields) // the values are valid
	return b
}

// GroupConfig decodes the result of GroupSettings.
func GroupConfig(name string, settings []byte) (*protocol.SubscriptionGroupConfig, error) {
	c := protocol.NewSubscriptionGroupConfig(name)
	err := javajson.Unmarshal(settings, c)
	c.GroupName = name
	return c, err
}

// KeyValueKey returns the key of a key-value setting of the name servers.
func KeyValueKey(namespace, key string) string {
	b, _ := json.Marshal([2]string{namespace, key}) // strings cannot fail
	return string(b)
}

// SplitKeyValueKey is the inverse of KeyValueKey.
func SplitKeyValueKey(joined string) (namespace, key string, err error) {
	var parts [2]string
	err = json.Unmarshal([]byte(joined), &parts)
	return parts[0], parts[1], err
}

// Setting is the value of an entry of the kind Settings. The key is that of the setting, for one broker group GROUP/KEY.
type Setting struct {
	Value string `json:"value"`
	// Reset is a random text of the last change that was also meant for brokers with a value of their own; "": there was none.
	Reset string `json:"reset,omitempty"`
}
