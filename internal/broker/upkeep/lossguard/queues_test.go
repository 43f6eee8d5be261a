// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package lossguard

import (
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/state/statelog"
	"github.com/goddard-mq/goddard/internal/broker/table/topic"
	"github.com/goddard-mq/goddard/internal/testcluster/virtual/brokerparts"
	"github.com/goddard-mq/goddard/internal/wire/attr"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

const closingToOne = attr.ReadQueuesTarget + "=1"

func newQueues(p *brokerparts.Parts) *Queues {
	return NewQueues(QueuesDeps{
		Core:    p.Core(),
		Readers: p.Readers,
		Refuses: func() bool { return true },
	})
}

func TestKeep(t *testing.T) {
	t.Parallel()
	const key = attr.ReadQueuesTarget
	open := brokerparts.TopicConfig("orders", 4, 4)
	closing := brokerparts.TopicConfig("orders", 4, 1, closingToOne)
	for situation, row := range map[string]struct {
		before      *protocol.TopicConfig
		read, write int32
		change      string // is a change of an attribute in the request
		consent     protocol.Consent
		off         bool
		want        string // has the readable queues, and the changes of attributes
	}{
		"a new topic":                {read: 2, write: 2, want: "2 map[]"},
		"more queues":                {before: open, read: 8, write: 8, want: "8 map[]"},
		"fewer queues":               {before: open, read: 2, write: 2, change: "+trace=true", want: "4 map[+" + key + ":2 +trace:true]"},
		"forced":                     {before: open, read: 2, write: 2, consent: protocol.ConsentHiddenQueues, want: "2 map[]"},
		"consent to other harm":      {before: open, read: 2, write: 2, consent: ^protocol.ConsentHiddenQueues, want: "4 map[+" + key + ":2]"},
		"the guard is off":           {before: open, read: 2, write: 2, off: true, want: "2 map[]"},
		"the queues are written":     {before: open, read: 2, write: 4, want: "2 map[]"},
		"closing, and no new number": {before: closing, read: 4, write: 1, want: "4 map[]"},
		"closing, and a new target":  {before: closing, read: 2, write: 2, change: "-" + key, want: "4 map[+" + key + ":2]"},
		"closing, and opened again":  {before: closing, read: 4, write: 4, change: "+" + closingToOne, want: "4 map[-" + key + ":]"},
		"closing, and then forced":   {before: closing, read: 1, write: 1, consent: protocol.ConsentHiddenQueues, want: "1 map[-" + key + ":]"},
	} {
		q := NewQueues(QueuesDeps{Refuses: func() bool { return !row.off }})
		next := brokerparts.TopicConfig("orders", row.read, row.write)
		changes := topic.Changes(brokerparts.Pairs(strings.Fields(row.change)...))
		request := fmt.Sprint(next, changes)
		kept, own := q.Keep(row.before, next, changes, row.consent)
		if got := fmt.Sprint(kept.ReadQueueNums, own); got != row.want || kept.WriteQueueNums != row.write {
			t.Errorf("%s: got %s and %d queues for writing, want %s", situation, got, kept.WriteQueueNums, row.want)
		}
		if fmt.Sprint(next, changes) != request {
			t.Errorf("%s: the request was modified", situation)
		}
	}
}

// queuesOf returns the number of readable queues of the topic orders, and whether it is closing.
func queuesOf(p *brokerparts.Parts) string {
	t := p.Topics.Get("orders")
	return fmt.Sprint(t.ReadQueueNums, t.Attributes[attr.ReadQueuesTarget] != "")
}

func TestSettle(t *testing.T) {
	t.Parallel()
	const removed, stays = "1 false", "2 true"
	type parts = brokerparts.Parts
	consume := func(p *parts, _ *Queues) { p.Commit("orders", "billing", 0, 2) }
	for situation, row := range map[string]struct {
		attributes []string
		arrange    func(p *parts, q *Queues)
		want       string
	}{
		"the closed queue is consumed": {nil, consume, removed},
		"a group is behind":            {nil, func(p *parts, _ *Queues) { p.Commit("orders", "billing", 2, 1) }, stays},
		"a member is behind":           {nil, func(p *parts, _ *Queues) { p.Enroll("orders", "cache", "one", 2, 1) }, stays},
		"no group has read the topic":  {nil, func(*parts, *Queues) {}, stays},
		"a compacted topic":            {[]string{"cleanup.policy=COMPACTION"}, consume, stays},
		"only other queues have messages": {
			nil, func(p *parts, _ *Queues) {
				p.Purge("orders")
				p.Send("orders", 0, 1)
				p.Send("orders", 2, 1)
			}, removed,
		},
		"the broker refuses changes": {
			nil, func(p *parts, q *Queues) {
				consume(p, q)
				q.d.Term.Fence(&protocol.Error{Code: protocol.SystemBusy})
			}, stays,
		},
		"a producer with an old route sends during the removal": {
			nil, func(p *parts, q *Queues) {
				consume(p, q)
				once := sync.OnceFunc(func() { p.Send("orders", 1, 1) })
				p.Topics.SetHooks(topic.Hooks{Changed: func([]string) { once() }})
			}, stays,
		},
		"a message is not readable yet": {
			nil, func(p *parts, q *Queues) {
				consume(p, q)
				p.StartSend("orders", 1)
			}, stays,
		},
		"another change comes first": {
			nil, func(p *parts, q *Queues) {
				consume(p, q)
				q.d.Term = statelog.NewTerm(statelog.TermDeps{Refusal: func() *protocol.Error {
					p.PutTopic("orders", 3, 3)
					return nil
				}})
				q.d.Term.Begin()
			}, "3 false",
		},
	} {
		brokerparts.Run(t, situation, func(p *parts) {
			q := newQueues(p)
			p.PutTopic("orders", 2, 1, append(row.attributes, closingToOne)...)
			p.PutTopic("other", 2, 1)
			p.Send("orders", 0, 2)
			p.Send("orders", 1, 2)
			row.arrange(p, q)
			p.Want("a topic has changed", q.Settle("orders", "other", "missing"), fmt.Sprint(row.want == removed))
			p.Want("the queues", queuesOf(p), row.want)
		})
	}
}

func TestClosedQueuesAreRemovedLater(t *testing.T) {
	t.Parallel()
	for _, closedBefore := range []bool{true, false} {
		brokerparts.Run(t, fmt.Sprint("closed before the broker became the master: ", closedBefore), func(p *brokerparts.Parts) {
			q := newQueues(p)
			if !closedBefore {
				p.Go(q.Run)
				p.Topics.SetHooks(topic.Hooks{Changed: func(names []string) { q.Changed(names...) }})
			}
			p.Send("orders", 1, 1)
			p.Commit("orders", "billing", 0, 0)
			p.PutTopic("orders", 2, 1, closingToOne)
			if closedBefore {
				p.Topics.SetHooks(topic.Hooks{Changed: func(names []string) { q.Changed(names...) }})
				p.Go(q.Run)
			}
			p.Pass(time.Minute)
			p.Want("the queues with an unread message", queuesOf(p), "2 true")
			p.Want("the closing topics", q.Closing(), "[orders]")

			p.Send("orders", 1, 1)
			p.Commit("orders", "billing", 0, 2)
			p.Pass(routeRefresh - time.Second)
			p.Want("the queues while a producer may have an old route", queuesOf(p), "2 true")
			p.Pass(closingInterval)
			p.Want("the queues", queuesOf(p), "1 false")
			p.Want("the closing topics", q.Closing(), "[]")
		})
	}
}

func TestOnlyADeliberateRequestUndoesAGrowth(t *testing.T) {
	t.Parallel()
	for deliberate, want := range map[bool]string{false: "4", true: "2"} {
		brokerparts.Run(t, fmt.Sprint(deliberate), func(p *brokerparts.Parts) {
			p.PutTopic("orders", 4, 4, protocol.AttrGrowth+"=2:0+0")
			request := brokerparts.TopicConfig("orders", 2, 2)
			newQueues(p).Complete(request, deliberate)
			p.Want("queues for reading", request.ReadQueueNums, want)
			p.Want("queues for writing", request.WriteQueueNums, want)
		})
	}
}
