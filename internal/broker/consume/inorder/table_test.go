// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package inorder

import (
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/state/learnt"
	"github.com/goddard-mq/goddard/internal/broker/state/statelog"
	"github.com/goddard-mq/goddard/internal/broker/state/statemap"
	"github.com/goddard-mq/goddard/internal/broker/table/group"
	"github.com/goddard-mq/goddard/internal/cluster/dataformat"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/testcluster/virtual/brokerparts"
	"github.com/goddard-mq/goddard/internal/testcluster/virtual/testterm"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// master has the topic orders and the group tracking.
type master struct {
	*brokerparts.Parts
	table *Table
}

func run(t *testing.T, situation string, test func(m *master)) {
	brokerparts.Run(t, situation, func(p *brokerparts.Parts) {
		p.PutTopic("orders", 2, 2, protocol.AttrGrowth+"=1:3")
		p.Commit("orders", "tracking", 0)
		test(&master{Parts: p, table: New(Deps{
			Core:   p.Core(),
			Learnt: p.Learnt,
			Locks:  group.NewLocks(func() time.Duration { return group.LockLife }),
		})})
	})
}

func (m *master) lock() {
	m.table.d.Locks.Lock("tracking", "app", []protocol.MessageQueue{{Topic: "orders"}}, time.Now())
	m.table.NoteOrdered("orders", "tracking")
}

// read pulls once a second for some time.
func (m *master) read(d time.Duration) {
	for range d / time.Second {
		m.table.NoteRead("orders", "tracking")
		m.Pass(time.Second)
	}
}

func TestWhenTheFactEnds(t *testing.T) {
	t.Parallel()
	for situation, row := range map[string]struct {
		afterLock func(*master)
		want      string
	}{
		"the group is away for hours":    {func(m *master) { m.Pass(3 * time.Hour) }, "true"},
		"it now reads without locks":     {func(m *master) { m.read(3 * time.Minute) }, "false"},
		"it pulls before it locks again": {func(m *master) { m.Pass(time.Hour); m.read(40 * time.Second) }, "true"},
		"it does so after each outage": {func(m *master) {
			for range 5 {
				m.Pass(time.Hour)
				m.read(40 * time.Second)
				m.lock()
			}
			m.Pass(time.Hour)
		}, "true"},
		"short jobs read without locks": {func(m *master) {
			for range unorderedRounds {
				m.Pass(time.Hour)
				m.read(time.Second)
			}
			m.Pass(round)
		}, "false"},
		"it pops in order beside a reader without order": {func(m *master) {
			for range 20 {
				m.table.NoteOrdered("orders", "tracking")
				m.read(30 * time.Second)
			}
		}, "true"},
		"it reads another topic": {func(m *master) {
			for range 20 {
				m.table.NoteRead("refunds", "tracking")
				m.Pass(round)
			}
		}, "true"},
		"it is deleted": {func(m *master) { m.Pass(time.Hour); m.Must(m.State.RemoveGroup("tracking", true)) }, "false"},
	} {
		run(t, situation, func(m *master) {
			m.Go(m.table.Run)
			m.lock()
			row.afterLock(m)
			m.Want("in order", m.table.Reads("orders", "tracking"), row.want)
		})
	}
	run(t, "the master refuses changes", func(m *master) {
		m.table.d.Term.Fence(protocol.Errorf(protocol.ServiceNotAvailable, "fenced"))
		m.Go(m.table.Run)
		m.lock()
		m.read(10 * time.Minute)
		m.Want("in order", m.table.Reads("orders", "tracking"), "true")
	})
}

func TestWhichFactsAreStored(t *testing.T) {
	t.Parallel()
	run(t, "any topic of an application", func(m *master) {
		m.PutTopic("plain", 1, 1)
		m.PutTopic("%RETRY%tracking", 1, 1)
		for _, topic := range []string{"plain", "%RETRY%tracking", "%LMQ%chat", "invented"} {
			m.table.NoteOrdered(topic, "tracking")
			m.table.NoteOrdered(topic, "invented")
		}
		m.Want("facts", m.Learnt.Of(learnt.ReadsInOrder), "map[{in-order plain tracking }:]")
	})
	run(t, "a new master presumes nothing", func(m *master) {
		m.Must(m.table.Lead())
		m.Want("unknown", m.table.Unknown("orders", "tracking"), "false")
	})
}

func TestBeforeTheUpgradeIsFinished(t *testing.T) {
	t.Parallel()
	upgrading := func(m *master) {
		m.Must(vfs.CreateDir(m.Disk, "/old"))
		format, err := dataformat.Open(dataformat.Options{FS: m.Disk, Root: "/old"})
		m.Must(err)
		format.Finish(dataformat.V10)
		term := testterm.New(m.T, format, func(*statelog.Kind, []byte) error { return nil })
		m.table.d.Learnt = learnt.Open(statemap.Deps{Logger: m.Logger, FS: m.Disk, Dir: "/old", Term: term.Term}, m.State)
	}
	run(t, "a new master presumes order until the group reads without it", func(m *master) {
		upgrading(m)
		m.PutTopic("plain", 1, 1)
		m.Commit("plain", "tracking", 0)
		m.Must(m.table.Lead())
		m.Go(m.table.Run)
		m.Pass(time.Hour)
		m.Want("unknown", m.table.Unknown("orders", "tracking"), "true")
		m.Want("known to be in order", m.table.Reads("orders", "tracking"), "false")
		m.Want("unknown in a topic that has not grown", m.table.Unknown("plain", "tracking"), "false")
		m.read(time.Minute + round)
		m.Want("unknown later", m.table.Unknown("orders", "tracking"), "false")
	})
	run(t, "a slave knows nothing", func(m *master) {
		upgrading(m)
		m.table.d.Term = statelog.NewTerm(statelog.TermDeps{})
		m.Want("unknown", m.table.Unknown("orders", "tracking"), "true")
	})
}
