// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package retry

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/goddard-mq/goddard/internal/broker/table/group"
	"github.com/goddard-mq/goddard/internal/broker/table/offset"
	"github.com/goddard-mq/goddard/internal/broker/table/topic"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Owners finds and records the owners of retry topics. All methods may be called concurrently. Those that return an error are for the
// master, and block until the change is saved.
type Owners struct {
	Topics  *topic.Table
	Groups  *group.Table
	Offsets *offset.Table
}

// Of returns the owners of a retry topic, or nil if there is no such retry topic.
func (o *Owners) Of(name string) []protocol.RetryOwner { return o.of(o.Topics.Get(name)) }

func (o *Owners) of(t *topic.Config) []protocol.RetryOwner {
	if t == nil || !t.IsRetry() {
		return nil
	}
	name := t.TopicName
	owners, pull := protocol.RetryOwners(name, t.Attributes), protocol.RetryOwner{Group: protocol.GroupOfRetryTopic(name)}
	switch {
	case slices.Contains(owners, pull):
	case o.Groups.Exists(pull.Group), len(owners) == 0 && o.Offsets.Offsets(name, pull.Group) != nil:
		owners = append(owners, pull)
	case len(owners) == 0: // a Java broker, an older version or an administrator has created the topic
		if owners = o.readers(name, false); len(owners) == 0 {
			owners = o.readers(name, true)
		}
	}
	return owners
}

// readers returns the POP consumers whom the name of a retry topic fits, and who have an offset there or, with inOrigin, in the topic that they pop.
func (o *Owners) readers(name string, inOrigin bool) (owners []protocol.RetryOwner) {
	pair := protocol.GroupOfRetryTopic(name)
	for i := 1; i < len(pair)-1; i++ {
		owner, read := protocol.RetryOwner{Group: pair[:i], Topic: pair[i+1:]}, name
		if inOrigin {
			read = owner.Topic
		}
		if pair[i] == '_' && o.Offsets.Offsets(read, owner.Group) != nil {
			owners = append(owners, owner)
		}
	}
	return owners
}

// Owns reports whether a group is an owner of a retry topic.
func (o *Owners) Owns(t *topic.Config, group string) bool {
	return t.Attributes[protocol.AttrRetryGroups] == group || slices.Contains(groupsOf(o.of(t)), group)
}

// IsRecorded reports whether a topic has the attribute with its owners.
func IsRecorded(t *topic.Config) bool { return t.Attributes[protocol.AttrRetryGroups] != "" }

// RecordAll records the owners of the topics that POP consumers have used under a Java broker or an older version. If several owners are
// possible, all are recorded, so that none loses a retry.
func (o *Owners) RecordAll() error {
	var changes []topic.Replacement
	_, all := o.Topics.All()
	for _, t := range all {
		if !t.IsRetry() || len(protocol.RetryOwners(t.TopicName, t.Attributes)) > 0 {
			continue
		}
		owners := append(o.of(t), o.readers(t.TopicName, false)...)
		if slices.ContainsFunc(owners, func(owner protocol.RetryOwner) bool { return owner.Topic != "" }) {
			changes = append(changes, topic.Replacement{Old: t, New: withOwners(&t.TopicConfig, groupsOf(owners)...)})
		}
	}
	return o.Topics.SwapLocally(changes)
}

// Ensure returns the topic for new retries of POP consumers, and creates it with a number of queues if it is missing. With v2 the name
// is always %RETRY%GROUP+TOPIC.
func (o *Owners) Ensure(owner protocol.RetryOwner, queues int32, v2 bool) (*topic.Config, error) {
	c := protocol.NewTopicConfig(protocol.RetriedV1.Topic(owner.Group, owner.Topic))
	c.ReadQueueNums, c.WriteQueueNums = queues, queues
	if !v2 && !o.Groups.Exists(protocol.GroupOfRetryTopic(c.TopicName)) {
		t, err := o.Topics.Ensure(withOwners(c, owner.Group))
		if err == nil && !IsRecorded(t) {
			err = o.record(t.TopicName, slices.Clone)
		}
		if err != nil || o.ownsAlone(t.TopicName, owner.Group) {
			return t, err
		}
	}
	c.TopicName = protocol.RetriedV2.Topic(owner.Group, owner.Topic)
	return o.Topics.Ensure(c)
}

func (o *Owners) ownsAlone(name, group string) bool {
	owners := o.Of(name)
	return len(owners) == 1 && owners[0].Group == group
}

// Release removes a group from the owners of a shared topic. The last owner stays.
func (o *Owners) Release(name, group string) error {
	if len(o.Of(name)) < 2 {
		return nil
	}
	return o.record(name, func(groups []string) []string {
		return slices.DeleteFunc(groups, func(g string) bool { return g == group })
	})
}

// record changes the owners of a topic, unless none would remain.
func (o *Owners) record(name string, change func(groups []string) []string) error {
	for {
		t := o.Topics.Get(name)
		groups := change(groupsOf(o.of(t)))
		if t == nil || len(groups) == 0 {
			return nil
		}
		next := withOwners(&t.TopicConfig, groups...)
		if maps.Equal(next.Attributes, t.Attributes) {
			return nil
		}
		if err := o.Topics.SwapLocally([]topic.Replacement{{Old: t, New: next}}); err != nil {
			return err
		}
	}
}

// OfTopic returns the retry topics that hold nothing but retries of a topic.
func (o *Owners) OfTopic(origin string) (names []string) {
	for _, g := range o.Offsets.GroupsOf(origin) {
		names = append(names, o.ownedAlone(g, protocol.RetriedV1.Topic(g, origin), protocol.RetriedV2.Topic(g, origin))...)
	}
	return names
}

// OfGroup returns the retry topics that hold nothing but retries of a group.
func (o *Owners) OfGroup(group string) []string {
	pull := protocol.RetryTopic(group)
	names := o.ownedAlone(group, o.Offsets.TopicsOf(group)...)
	if !slices.Contains(names, pull) && (o.ownsAlone(pull, group) || o.Topics.Get(pull) != nil && len(o.Of(pull)) == 0) {
		names = append(names, pull)
	}
	return names
}

func (o *Owners) ownedAlone(group string, names ...string) []string {
	return slices.DeleteFunc(names, func(name string) bool { return !o.ownsAlone(name, group) })
}

// TopicDeleted releases the shared retry topics of a deleted topic, so that a new topic of that name does not get its retries.
func (o *Owners) TopicDeleted(origin string) (err error) {
	for _, g := range o.Offsets.GroupsOf(origin) {
		err = cmp.Or(err, o.Release(protocol.RetriedV1.Topic(g, origin), g))
	}
	return err
}

// GroupDeleted is like TopicDeleted for a group whose progress is deleted. If the progress is kept, it records the group as the owner of
// the retry topic that stays behind, so that POP consumers do not take the topic.
func (o *Owners) GroupDeleted(group string, progress bool) (err error) {
	if !progress && strings.Contains(group, "_") {
		return o.record(protocol.RetryTopic(group), func(groups []string) []string {
			if t := o.Topics.Get(protocol.RetryTopic(group)); t != nil && IsRecorded(t) {
				return groups
			}
			return []string{group}
		})
	}
	if progress {
		for _, name := range o.Offsets.TopicsOf(group) {
			err = cmp.Or(err, o.Release(name, group))
		}
	}
	return err
}

func groupsOf(owners []protocol.RetryOwner) (groups []string) {
	for _, owner := range owners {
		groups = append(groups, owner.Group)
	}
	return groups
}

// withOwners returns a copy of the settings of a topic that records some groups as its owners.
func withOwners(c *protocol.TopicConfig, groups ...string) *protocol.TopicConfig {
	next := c.Clone()
	if next.Attributes == nil {
		next.Attributes = map[string]string{}
	}
	slices.Sort(groups)
	next.Attributes[protocol.AttrRetryGroups] = strings.Join(slices.Compact(groups), " ")
	return next
}
