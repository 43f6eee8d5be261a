// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package growth

import (
	"cmp"
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/consume/inorder"
	"github.com/goddard-mq/goddard/internal/broker/state/learnt"
	"github.com/goddard-mq/goddard/internal/broker/table/group"
	"github.com/goddard-mq/goddard/internal/broker/table/topic"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/testcluster/virtual/brokerparts"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// master has the topic orders, whose two queues have 3 and 5 messages.
type master struct {
	*brokerparts.Parts
	*Service
	routeLost, unprepared atomic.Bool
	locks                 *group.Locks
	inOrder               *inorder.Table
}

func run(t *testing.T, situation string, test func(m *master)) {
	brokerparts.Run(t, situation, func(p *brokerparts.Parts) {
		m := &master{Parts: p, locks: group.NewLocks(func() time.Duration { return time.Minute })}
		m.inOrder = inorder.New(inorder.Deps{Core: p.Core(), Learnt: p.Learnt, Locks: m.locks})
		m.Service = New(Deps{
			Logger:     p.Logger,
			Store:      p.Store,
			Topics:     p.Topics,
			Offsets:    p.Offsets,
			Members:    p.Members,
			InOrder:    m.inOrder,
			Redirector: &Redirector{Topics: p.Topics},
			Ready:      func() error { return nil },
			Prepare: func(string, int32) error {
				if m.unprepared.Load() {
					return errors.New("a lane is not saved")
				}
				return nil
			},
			Route: func(context.Context, string) (*protocol.TopicRouteData, error) {
				if m.routeLost.Load() {
					return nil, errors.New("no name server")
				}
				return nil, nil
			},
		})
		p.PutTopic("orders", 2, 2)
		p.Send("orders", 0, 3)
		p.Send("orders", 1, 5)
		test(m)
	})
}

func (m *master) grow(queues int32) {
	_, err := m.Topics.Update(brokerparts.TopicConfig("orders", queues, queues), topic.Changes{}.Growing(time.Minute))
	m.Must(err)
	m.Changed("orders")
}

func (m *master) want(growth, queueOfThree string) {
	m.Helper()
	messages := []store.Message{{Topic: "orders", QueueID: 3}}
	if m.d.Redirector.Place(messages) {
		m.d.Redirector.Unlock()
	}
	m.Want("growth", m.Topics.Get("orders").Growth, growth)
	m.Want("queue of a message for queue 3", messages[0].QueueID, queueOfThree)
}

func TestPhases(t *testing.T) {
	t.Parallel()
	run(t, "two growths", func(m *master) {
		m.Go(m.Service.Run)
		m.grow(4)
		m.Pass(59 * time.Second)
		m.Send("orders", 1, 2)
		m.want("2:settling-1m0s", "1")
		m.Pass(2 * time.Second)
		m.want("2:3+7", "3")
		m.grow(8)
		m.Pass(61 * time.Second)
		m.want("2:3+7/4:3+7+0+0", "3")
		for queue, parent := range map[int32]string{1: "1", 3: "1", 7: "3"} {
			m.Want("parent", m.d.Redirector.Parent(&store.Message{Topic: "orders", QueueID: queue}), parent)
		}
	})
	run(t, "the time counts only while the route has the queues", func(m *master) {
		m.routeLost.Store(true)
		m.grow(4)
		m.Go(m.Service.Run)
		m.Pass(time.Hour)
		m.routeLost.Store(false)
		m.Pass(59 * time.Second)
		m.want("2:settling-1m0s", "1")
		m.Pass(2 * time.Second)
		m.want("2:3+5", "3")
	})
	run(t, "the children open only when that is saved", func(m *master) {
		var copied atomic.Bool
		m.grow(4)
		m.Topics.SetHooks(topic.Hooks{Committed: func() error {
			if !copied.Load() {
				return errors.New("no slave")
			}
			return nil
		}})
		m.Go(m.Service.Run)
		m.Pass(2 * time.Minute)
		m.want("2:opening", "1")
		copied.Store(true)
		m.Pass(time.Second)
		m.want("2:3+5", "3")
	})
	run(t, "the children open only when the lanes are prepared", func(m *master) {
		m.unprepared.Store(true)
		m.grow(4)
		m.Go(m.Service.Run)
		m.Pass(10 * time.Minute)
		m.want("2:settling-1m0s", "1")
		m.unprepared.Store(false)
		m.Pass(2 * time.Minute)
		m.want("2:3+5", "3")
	})
	run(t, "a master starts in the phase opening", func(m *master) {
		m.PutTopic("orders", 4, 4, protocol.AttrGrowth+"=2:opening")
		m.want("2:opening", "3")
		m.Go(m.Service.Run)
		m.Pass(time.Second)
		m.want("2:3+5", "3")
	})
	run(t, "other changes", func(m *master) {
		m.PutTopic("orders", 4, 4, protocol.AttrGrowth+"=2:3+5")
		m.PutTopic("orders", 4, 4, protocol.AttrGrowth+"=2:settling-1m0s") // an outdated definition
		m.want("2:3+5", "3")
		_, err := m.Topics.Update(brokerparts.TopicConfig("orders", 5, 5), nil)
		m.Must(err)
		m.want("", "3")
	})
}

func TestWhoWaits(t *testing.T) {
	t.Parallel()
	lock := func(m *master) { m.locks.Lock("g", "app", []protocol.MessageQueue{{Topic: "orders"}}, time.Now()) }
	expired := func(m *master) {
		lock(m)
		m.inOrder.NoteOrdered("orders", "g")
		m.Pass(time.Hour)
	}
	presume := func(m *master) {
		m.Learnt.Set(learnt.Key{Kind: learnt.ReadsInOrder, Topic: "orders", Group: "g"}, "presumed")
	}
	for situation, row := range map[string]struct {
		growth   string
		queue    int32
		offsets  []int64
		declared bool
		mode     Mode
		prepare  func(*master)
		waits    bool
	}{
		"declared as orderly":         {offsets: []int64{3, 4}, declared: true, waits: true},
		"parent finished":             {offsets: []int64{0, 5}, declared: true},
		"no offset in the parent":     {declared: true, waits: true},
		"an offset only elsewhere":    {offsets: []int64{3}, declared: true, waits: true},
		"an old queue":                {queue: 1, declared: true},
		"not orderly":                 {offsets: []int64{0, 0}},
		"locks":                       {offsets: []int64{0, 0}, prepare: lock, waits: true},
		"pops":                        {mode: Pops, prepare: lock},
		"pops in order":               {mode: PopsInOrder, waits: true},
		"broadcasts":                  {mode: Broadcasts, declared: true},
		"expired":                     {declared: true, prepare: func(m *master) { m.Purge("orders") }},
		"ends not recorded":           {growth: "2:opening", offsets: []int64{3, 5}, declared: true, waits: true},
		"end above that of the queue": {growth: "2:9+9", offsets: []int64{3, 5}, declared: true},
		"grandparent not finished":    {growth: "2:3+5/4:3+5+0+0", queue: 7, offsets: []int64{3, 4}, declared: true, waits: true},
		"locks have expired":          {offsets: []int64{0, 0}, prepare: expired, waits: true},
		"order is presumed":           {offsets: []int64{0, 0}, prepare: presume, waits: true},
		"a tool reads meanwhile":      {prepare: presume},
		"reset":                       {offsets: []int64{3, 5}, declared: true, prepare: func(m *master) { m.Offsets.Reset("orders", "g", 1, 2) }, waits: true},
	} {
		run(t, situation, func(m *master) {
			m.PutTopic("orders", 8, 8, protocol.AttrGrowth+"="+cmp.Or(row.growth, "2:3+5"))
			m.Commit("orders", "g", row.offsets...)
			if row.prepare != nil {
				row.prepare(m)
			}
			g := brokerparts.GroupConfig("g")
			g.ConsumeMessageOrderly = row.declared
			q := store.QueueName{Topic: "orders", QueueID: cmp.Or(row.queue, 3)}
			if got := m.Waits(Reader{Group: g, Name: "g", Mode: row.mode}, q); got != row.waits {
				m.Errorf("waits: %t", got)
			}
		})
	}
}
