// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package group

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

func queues(ids ...int32) []protocol.MessageQueue {
	list := make([]protocol.MessageQueue, 0, len(ids))
	for _, id := range ids {
		list = append(list, protocol.MessageQueue{BrokerName: "broker-a", QueueID: id, Topic: "T"})
	}
	return list
}

func lockLife() time.Duration { return LockLife }

func TestLocks(t *testing.T) {
	t.Parallel()
	start := time.UnixMilli(1_000_000)
	type step struct {
		at            time.Duration
		group, client string
		unlock        bool
		ask, want     []int32
	}
	for _, c := range []struct {
		situation string
		steps     []step
	}{
		{"first come, others none, the owner again and more", []step{
			{0, "G", "A", false, []int32{0, 1}, []int32{0, 1}},
			{0, "G", "B", false, []int32{0, 1, 2}, []int32{2}},
			{0, "G", "A", false, []int32{1, 0, 2}, []int32{1, 0}},
		}},
		{"only the owner unlocks", []step{
			{0, "G", "A", false, []int32{0}, []int32{0}},
			{0, "G", "B", true, []int32{0}, nil},
			{0, "G", "B", false, []int32{0}, []int32{}},
			{0, "G", "A", true, []int32{0, 7}, nil},
			{0, "G", "B", false, []int32{0}, []int32{0}},
		}},
		{"groups apart", []step{
			{0, "G", "A", false, []int32{0}, []int32{0}},
			{0, "H", "B", false, []int32{0}, []int32{0}},
		}},
		{"not before 60 s", []step{
			{0, "G", "A", false, []int32{0}, []int32{0}},
			{60 * time.Second, "G", "B", false, []int32{0}, []int32{}},
			{60*time.Second + time.Millisecond, "G", "B", false, []int32{0}, []int32{0}},
			{60*time.Second + time.Millisecond, "G", "A", false, []int32{0}, []int32{}},
		}},
		{"renewed", []step{
			{0, "G", "A", false, []int32{0}, []int32{0}},
			{50 * time.Second, "G", "A", false, []int32{0}, []int32{0}},
			{100 * time.Second, "G", "B", false, []int32{0}, []int32{}},
		}},
		{"no queues", []step{{0, "G", "A", false, nil, []int32{}}}},
	} {
		t.Run(c.situation, func(t *testing.T) {
			locks := NewLocks(lockLife)
			for i, s := range c.steps {
				if s.unlock {
					locks.Unlock(s.group, s.client, queues(s.ask...))
					continue
				}
				got := locks.Lock(s.group, s.client, queues(s.ask...), start.Add(s.at))
				if d := cmp.Diff(queues(s.want...), got); d != "" {
					t.Fatalf("step %d: %s", i, d)
				}
			}
		})
	}
}

// A setting that changes applies to locks that were taken before.
func TestLockLifeChanges(t *testing.T) {
	t.Parallel()
	life, start := LockLife, time.UnixMilli(1_000_000)
	locks := NewLocks(func() time.Duration { return life })
	locks.Lock("G", "A", queues(0), start)
	after := start.Add(31 * time.Second)
	if held := locks.Lock("G", "B", queues(0), after); len(held) != 0 {
		t.Fatal("taken from its owner")
	}
	life = 30 * time.Second
	if held := locks.Lock("G", "B", queues(0), after); len(held) != 1 {
		t.Fatal("not taken although its time is over")
	}
}

func TestOrderedGroups(t *testing.T) {
	t.Parallel()
	now := time.UnixMilli(1_000_000)
	locks, members := NewLocks(lockLife), &Consumers{Group: "G", Members: []Client{{ID: "A"}, {ID: "B"}}}
	if locks.Ordered("G", members, now) || locks.Ordered("G", nil, now) {
		t.Fatal("locked from the start")
	}
	locks.Lock("G", "A", queues(0), now)
	locks.Lock("G", "B", queues(1), now.Add(30*time.Second))
	locks.Lock("G", "stranger", queues(2), now.Add(40*time.Second))
	for at, want := range map[time.Duration]bool{0: true, 80 * time.Second: true, 91 * time.Second: false} {
		if got := locks.Ordered("G", members, now.Add(at)); got != want {
			t.Errorf("after %v: %v", at, got)
		}
	}
	if !locks.Ordered("G", nil, now.Add(91*time.Second)) {
		t.Error("a lock of a group without members does not count")
	}
}

func TestNumberOfLocks(t *testing.T) {
	t.Parallel()
	now := time.UnixMilli(1_000_000)
	locks := NewLocks(lockLife)
	all := make([]protocol.MessageQueue, maxLocks+10)
	for i := range all {
		all[i].QueueID = int32(i)
	}
	if n := len(locks.Lock("G", "A", all, now)); n != maxLocks {
		t.Errorf("%d queues locked, want %d", n, maxLocks)
	}
	if n := len(locks.Lock("G", "A", all, now)); n != maxLocks {
		t.Errorf("%d queues renewed, want %d", n, maxLocks)
	}
	locks.Unlock("G", "A", all[:5])
	if n := len(locks.Lock("H", "A", all[:10], now)); n != 5 {
		t.Errorf("%d queues locked after 5 were released", n)
	}
	if n := len(locks.Lock("H", "A", all[:10], now.Add(2*LockLife))); n != 10 {
		t.Errorf("%d queues locked after the locks expired, want 10", n)
	}
}

func TestExpiredLocksAreForgotten(t *testing.T) {
	t.Parallel()
	now := time.UnixMilli(1_000_000)
	locks := NewLocks(lockLife)
	for i := range int32(100) {
		locks.Lock("G", "A", queues(i), now)
	}
	locks.Lock("H", "A", queues(0), now.Add(2*LockLife))
	if len(locks.groups) != 1 {
		t.Fatalf("%d groups remembered", len(locks.groups))
	}
}

// The slaves get only changes, although clients can unlock queues that they have not locked, or that do not exist.
func TestRecordedLocks(t *testing.T) {
	t.Parallel()
	now := time.UnixMilli(1_000_000)
	locks := NewLocks(lockLife)
	var changes []LockChange
	locks.Record = func(c LockChange) { changes = append(changes, c) }
	locks.Lock("G", "A", queues(1, 2), now)
	locks.Unlock("G", "A", queues(2, 3, 4))
	locks.Unlock("G", "A", queues(3, 4))
	want := []LockChange{{Group: "G", Client: "A", Locked: queues(1, 2)}, {Group: "G", Client: "A", Unlocked: queues(2)}}
	if d := cmp.Diff(want, changes); d != "" {
		t.Error(d)
	}
}
