// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package firstgroup lets the first consumer group of a topic start at the oldest stored message, however busy the
// broker is. Its producers may have gone live before it, and nobody has read what they have sent.
//
// The rule applies only to a group that has made no choice of its own, and RocketMQ's CONSUME_FROM_LAST_OFFSET is none.
// A group is first if no other group has offsets in the topic, or has ever had some. The groups that subscribe to the
// topic when the first one asks start together with it. Each broker group decides for its own queues.
//
// As long as offsets exist, they prove that the topic has a group. Only their deletion needs a stored fact, which is
// learnt.HadGroup. If that fact is missing, as in the data of an earlier release, a group gets messages that it has not
// asked for. That does less harm than skipping unread ones.
//
// RocketMQ has only the rule for young queues, which depends on the traffic of all topics.
package firstgroup

import (
	"slices"
	"sync"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/state"
	"github.com/goddard-mq/goddard/internal/broker/state/learnt"
	"github.com/goddard-mq/goddard/internal/broker/table/group"
	"github.com/goddard-mq/goddard/internal/broker/table/topic"
	"github.com/goddard-mq/goddard/internal/cluster/dataformat"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

const (
	// togetherFor is how long the groups that start together have to ask for their offsets.
	togetherFor = time.Minute
	// maxTogether is the number of such groups in a topic from which no further ones are added.
	maxTogether = 1000
)

// Deps holds the dependencies of a Rule.
type Deps struct {
	state.Core
	Learnt *learnt.Table
	// Enabled returns the setting holdUnreadMessages, which keeps the messages of a topic without groups.
	Enabled func() bool
}

// Rule decides which groups are first. Its methods may be called concurrently, and do not block.
type Rule struct {
	d Deps

	// mu guards together, which has the groups that start together, by topic. No other lock is taken under it.
	mu       sync.Mutex
	together map[string]*[]string
}

// New returns a Rule, which follows the deletions in the table of offsets from now on.
func New(d Deps) *Rule {
	r := &Rule{d: d, together: map[string]*[]string{}}
	d.Offsets.OnRemoval(r.NoteHadGroup)
	return r
}

// HadGroup reports whether the offsets of a group in a topic were deleted.
func (r *Rule) HadGroup(topic string) bool {
	_, had := r.d.Learnt.Get(learnt.Key{Kind: learnt.HadGroup, Topic: topic})
	return had
}

// NoteHadGroup stores that a topic has had a group, here or at another broker group.
func (r *Rule) NoteHadGroup(topic string) {
	if r.eligible(topic) != nil {
		r.d.Learnt.Set(learnt.Key{Kind: learnt.HadGroup, Topic: topic}, "")
	}
}

// eligible returns the settings of a topic that can have a first group, and nil for any other name.
func (r *Rule) eligible(name string) *topic.Config {
	if protocol.IsLMQ(name) || protocol.IsRetryTopic(name) || r.d.Topics.IsSystem(name) {
		return nil
	}
	return r.d.Topics.Get(name)
}

// Start is called for a group that has no offset in a queue, and whose request makes no choice. It returns where the
// group starts, or false if the group is not first, or if the queue has no message.
func (r *Rule) Start(name, groupName string, queue int32) (int64, bool) {
	t := r.eligible(name)
	members := r.d.Members.Consumers(groupName)
	if t == nil || !r.d.Enabled() || protocol.IsPredefinedGroup(groupName) || hasChosen(members) {
		return 0, false
	}
	if start, ok := r.d.Offsets.Started(name, groupName, queue); ok {
		return start, true
	}
	if !r.isFirst(name, groupName) {
		return 0, false
	}
	if members != nil && members.Model != protocol.Broadcasting {
		r.reserve(t, groupName)
	}
	first, end := r.d.Store.QueueRange(name, queue)
	return first, first < end
}

// hasChosen reports whether the heartbeats of a group ask for a time or for the end. members may be nil.
func hasChosen(members *group.Consumers) bool {
	return members != nil && (members.From == protocol.ConsumeFromTimestamp || members.From == protocol.ConsumeFromMaxOffset)
}

func (r *Rule) isFirst(name, groupName string) bool {
	if r.HadGroup(name) {
		return false
	}
	readers := r.d.Offsets.UserGroupsOf(name)
	if !slices.ContainsFunc(readers, func(other string) bool { return other != groupName }) {
		return true
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	groups := r.together[name]
	return groups != nil && slices.Contains(*groups, groupName)
}

// NoteAsking must be called whenever a group lacks an offset, before any rule gives it one. If the topic has no offsets
// yet, the group and the other subscribers start together. An offset in an empty queue then ends that for none of them.
func (r *Rule) NoteAsking(name, groupName string) {
	if r.eligible(name) == nil || len(r.d.Offsets.UserGroupsOf(name)) > 0 {
		return
	}
	groups := slices.Concat(r.d.Members.GroupsOf(name), []string{groupName})
	r.mu.Lock()
	defer r.mu.Unlock()
	var known []string
	if earlier := r.together[name]; earlier != nil {
		known = *earlier
	}
	groups = slices.Compact(slices.Sorted(slices.Values(append(groups, known...))))
	if len(groups) == len(known) || len(known) >= maxTogether {
		return
	}
	r.together[name] = &groups
	time.AfterFunc(togetherFor, func() {
		r.mu.Lock()
		defer r.mu.Unlock()
		if r.together[name] == &groups {
			delete(r.together, name)
		}
	})
}

// reserve gives a group start positions in all queues with messages. Its members ask for their queues one by one, and a
// later group may come in between. Unlike offsets, the positions leave no lag if the client was only tried.
func (r *Rule) reserve(t *topic.Config, groupName string) {
	// A Java broker that takes the store back would count a start position as lag.
	if r.d.Term.Refusal() != nil || r.d.Format.Finished() < dataformat.V10 {
		return
	}
	for id := range min(t.ReadQueueNums, protocol.MaxQueues) {
		if first, end := r.d.Store.QueueRange(t.TopicName, id); first < end {
			r.d.Offsets.NoteStart(t.TopicName, groupName, id, first)
		}
	}
}
