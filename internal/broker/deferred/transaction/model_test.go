// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package transaction

import (
	"fmt"
	"maps"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/goddard-mq/goddard/internal/disk/faultfs"
	"github.com/goddard-mq/goddard/internal/store"
	_ "github.com/goddard-mq/goddard/internal/testcluster/testrun/seeded"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// model is a life, and what should have become of each transaction.
type model struct {
	*life
	durable      offsets // the committed offsets on disk
	transactions []modelTransaction
}

type modelTransaction struct {
	store.Appended
	checks  int
	outcome Decision // 0: pending
}

// Random transactions end exactly once, through stops, kills and power cuts.
func TestModel(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(rt *rapid.T) {
		m := &model{life: begin(t, faultfs.NewDisk(), offsets{}), durable: offsets{}}
		defer func() { _ = m.store.Close() }()
		rt.Repeat(map[string]func(*rapid.T){
			"half":     m.send,
			"end":      m.decide,
			"check":    m.check,
			"save":     m.save,
			"stop":     m.stop,
			"kill":     m.crash,
			"power":    m.cutPower,
			"java":     m.javaCommit,
			"traffic":  m.traffic,
			"":         m.verify,
			"end soon": m.decide, // more often
		})
	})
}

func (m *model) send(*rapid.T) {
	m.transactions = append(m.transactions, modelTransaction{Appended: m.half(fmt.Sprint("id", len(m.transactions)))})
}

func (m *model) pick(rt *rapid.T) *modelTransaction {
	if len(m.transactions) == 0 {
		rt.Skip("no transactions")
	}
	return &m.transactions[rapid.IntRange(0, len(m.transactions)-1).Draw(rt, "transaction")]
}

func (m *model) decide(rt *rapid.T) {
	x, d := m.pick(rt), rapid.SampledFrom([]Decision{Commit, Rollback}).Draw(rt, "decision")
	err := m.end(x.QueueOffset, x.PhysicalOffset, d)
	if x.outcome == 0 {
		if err != nil {
			rt.Fatalf("end %d: %v", x.QueueOffset, err)
		}
		x.outcome = d
	} else if err == nil && d != x.outcome {
		rt.Fatalf("transaction %d was %s, and is %s now", x.QueueOffset, x.outcome, d)
	}
}

// check counts a check and gives up the transactions that had 2.
func (m *model) check(rt *rapid.T) {
	x := m.pick(rt)
	longAgo := time.Now().Add(-time.Minute)
	if _, _, ok := m.manager.pending.asked(x.QueueOffset, new(unanswered), longAgo); ok != (x.outcome == 0) {
		rt.Fatalf("transaction %d, %s: pending %t", x.QueueOffset, x.outcome, ok)
	}
	x.checks++
	m.manager.CheckNow(rt.Context())
	for i := range m.transactions {
		if x := &m.transactions[i]; x.outcome == 0 && x.checks >= 2 {
			x.outcome = Discard
		}
	}
}

// save writes both the state and the committed offsets, or one of them.
func (m *model) save(rt *rapid.T) {
	m.manager.save()
	if rapid.Bool().Draw(rt, "offsets") {
		m.flushOffsets(rt)
	}
}

func (m *model) flushOffsets(rt *rapid.T) {
	committed := maps.Clone(m.offsets)
	if err := m.store.Sync(); err != nil {
		rt.Fatal(err)
	}
	m.durable = committed
}

func (m *model) restart(disk *faultfs.Disk) {
	_ = m.store.Close()
	m.life = begin(m.TB, disk, maps.Clone(m.durable))
	// Checks since the last save may be forgotten.
	for i := range m.transactions {
		if h := m.manager.pending.halves[m.transactions[i].QueueOffset]; h != nil {
			m.transactions[i].checks = int(h.checks)
		}
	}
}

func (m *model) stop(rt *rapid.T) {
	m.manager.save()
	m.flushOffsets(rt)
	if err := m.store.Close(); err != nil {
		rt.Fatal(err)
	}
	m.restart(m.disk.AfterKill())
}

func (m *model) crash(*rapid.T) { m.restart(m.disk.AfterKill()) }

// cutPower cuts the power when everything is on disk that was acknowledged, as with SYNC_FLUSH.
func (m *model) cutPower(rt *rapid.T) {
	if err := m.store.Sync(); err != nil {
		rt.Fatal(err)
	}
	m.restart(m.disk.AfterPowerCut(rapid.Uint64().Draw(rt, "seed")))
}

// javaCommit stores the message of a committed transaction without an op message, and crashes.
func (m *model) javaCommit(rt *rapid.T) {
	x := m.pick(rt)
	if x.outcome != 0 {
		return
	}
	m.put(m.final(x.PhysicalOffset))
	x.outcome = Commit
	m.restart(m.disk.AfterKill())
}

func (m *model) traffic(*rapid.T) {
	m.put(store.Message{Topic: "other", Body: []byte("x")})
}

func (m *model) verify(rt *rapid.T) {
	counts := map[string][2]int{} // by body
	for i, topic := range []string{"T", protocol.TopicTransCheckMax} {
		for _, body := range strings.Fields(strings.Trim(m.bodies(topic), "[]")) {
			n := counts[body]
			n[i]++
			counts[body] = n
		}
	}
	for i, x := range m.transactions {
		want := map[Decision][2]int{Commit: {1, 0}, Discard: {0, 1}}[x.outcome]
		if got := counts[fmt.Sprint("id", i)]; got != want {
			rt.Fatalf("%d, %s: delivered %d times, given up %d times", i, x.outcome, got[0], got[1])
		}
		if h := m.manager.pending.halves[x.QueueOffset]; (h != nil) != (x.outcome == 0) {
			rt.Fatalf("%d, %s: pending %t", i, x.outcome, h != nil)
		}
	}
}
