// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package inorder remembers which consumer groups read which topics in order. A group need not declare that: its members
// show it by locking queues, or by popping in order. Locks expire in an outage, and a client then pulls for a while
// before it locks again. So the master stores the fact in package learnt, for each group and topic.
//
// The fact begins with the first lock or ordered pop. It ends with the group or the topic, or when the group has read the
// topic for a minute in total without order. Time alone ends nothing, so the fact outlasts an outage of any length.
//
// Until the upgrade to data format 11 is finished, only the master's memory has the facts. A new master then presumes
// the fact for the readers of grown topics, where a mistake would break the order. That presumption ends in the same way.
//
// RocketMQ has no counterpart.
package inorder

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/state"
	"github.com/goddard-mq/goddard/internal/broker/state/learnt"
	"github.com/goddard-mq/goddard/internal/broker/table/group"
	"github.com/goddard-mq/goddard/internal/sleep"
	"github.com/goddard-mq/goddard/internal/vsync"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

const (
	// round is the time between two looks at the groups.
	round = 10 * time.Second
	// unorderedRounds is the number of rounds with reads and without order that end a fact. Clients renew their locks
	// every 20 s, so an orderly one reaches at most half of it.
	unorderedRounds = 6
)

// The values of a fact.
const (
	seen     = ""
	presumed = "presumed"
)

// Deps holds the dependencies of a Table.
type Deps struct {
	state.Core
	Learnt *learnt.Table
	Locks  *group.Locks
}

// Table knows the groups that read in order. Its methods may be called concurrently, and only Run blocks.
type Table struct {
	d Deps
	// watched has the facts of the groups that held no lock in the last round. The map is never modified.
	watched vsync.Pointer[map[pair]*watch]
}

type pair struct{ topic, group string }

func (p pair) key() learnt.Key {
	return learnt.Key{Kind: learnt.ReadsInOrder, Topic: p.topic, Group: p.group}
}

// watch is how a group has read a topic.
type watch struct {
	// ordered and read say what has happened in this round.
	ordered, read atomic.Bool
	// unordered counts the rounds without order since the last one with it. Only Run uses it.
	unordered int
}

// New returns a Table.
func New(d Deps) *Table {
	t := &Table{d: d}
	t.watched.Store(new(map[pair]*watch))
	return t
}

// NoteOrdered records that a member of a group has locked a queue of a topic, or pops it in order.
func (t *Table) NoteOrdered(topic, group string) {
	p := pair{topic, group}
	if w := (*t.watched.Load())[p]; w != nil && w.ordered.Swap(true) {
		return
	}
	// Clients can lock any name, and nothing would remove the fact of an invented one.
	if !protocol.IsLMQ(topic) && !protocol.IsRetryTopic(topic) && t.d.Topics.Exists(topic) && t.d.Groups.Exists(group) {
		t.d.Learnt.Set(p.key(), seen)
	}
}

// NoteRead records a pull, or a pop without order. It takes no lock.
func (t *Table) NoteRead(topic, group string) {
	if w := (*t.watched.Load())[pair{topic, group}]; w != nil {
		w.read.Store(true)
	}
}

// Reads reports whether a group is known to read a topic in order. The group's settings do not count.
func (t *Table) Reads(topic, group string) bool {
	value, known := t.d.Learnt.Get(pair{topic, group}.key())
	// A master has the locks of its predecessor even if it lacks the facts.
	return (known && value == seen) || t.Locks(group)
}

// Locks reports whether a member of a group holds a lock now, in any topic.
func (t *Table) Locks(group string) bool { return t.d.Locks.Ordered(group, nil, time.Now()) }

// Unknown reports whether a group may read a grown topic in order although Reads is false. That needs an unfinished upgrade.
func (t *Table) Unknown(topic, group string) bool {
	value, _ := t.d.Learnt.Get(pair{topic, group}.key())
	return value == presumed || (!t.d.Learnt.Durable() && !t.d.Term.Leads())
}

// Lead implements state.Component.Lead.
func (t *Table) Lead() error {
	t.watched.Store(new(map[pair]*watch))
	if t.d.Learnt.Durable() {
		return nil
	}
	_, topics := t.d.Topics.All()
	for _, c := range topics {
		if c.Growth == nil {
			continue
		}
		for _, name := range t.d.Offsets.GroupsOf(c.TopicName) {
			key := pair{c.TopicName, name}.key()
			if _, known := t.d.Learnt.Get(key); !known && t.d.Groups.Exists(name) {
				t.d.Learnt.Set(key, presumed)
			}
		}
	}
	return nil
}

// Run ends the facts of the groups that read without order, until ctx ends. It must run while the broker is the master.
func (t *Table) Run(ctx context.Context) error {
	for {
		t.endRound()
		if !sleep.For(ctx, round) {
			return nil
		}
	}
}

func (t *Table) endRound() {
	before := *t.watched.Load()
	next := map[pair]*watch{}
	refuses := t.d.Term.Refusal() != nil // Members may then be unable to renew their locks.
	for key := range t.d.Learnt.Of(learnt.ReadsInOrder) {
		if t.Locks(key.Group) {
			continue
		}
		p := pair{key.Topic, key.Group}
		w := before[p]
		if w == nil {
			w = new(watch)
		}
		read := w.read.Swap(false)
		if w.ordered.Swap(false) {
			w.unordered = 0
		} else if read && !refuses {
			w.unordered++
		}
		if w.unordered < unorderedRounds {
			next[p] = w
		} else {
			t.d.Learnt.Delete(key)
		}
	}
	t.watched.Store(&next)
}
