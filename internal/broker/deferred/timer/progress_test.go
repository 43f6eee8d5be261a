// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package timer

import (
	"fmt"
	"os"
	"testing"
	"testing/synctest"
	"time"

	"github.com/goddard-mq/goddard/internal/disk/segment"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/store/timerfile"
)

// A message cannot be delivered when it is due, and later ones are. Its log file is kept, and the next master delivers it.
func TestFailoverWhileAMessageWaits(t *testing.T) {
	t.Parallel()
	unreadable := func(b *bench) { b.faults.unreadable.Store(int64(0), true) }
	for _, c := range []struct {
		name                    string
		beforeAdded, afterAdded func(*bench)
		restart                 bool
	}{
		{name: "unreadable when it is added", beforeAdded: unreadable},
		{name: "unreadable when it is due", afterAdded: unreadable},
		{name: "refused", afterAdded: func(b *bench) { b.faults.refused.Store("waits", true) }},
		{name: "unreadable when it is added, and a restart", beforeAdded: unreadable, restart: true},
		{name: "unreadable when it is due, and a restart", afterAdded: unreadable, restart: true},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				b := newBench(t)
				defer func() { b.stop() }()
				if c.beforeAdded != nil {
					c.beforeAdded(b)
				}
				b.send("waits", b.now().Add(time.Second))
				for _, s := range []int{1, 3, 5, 60} {
					b.send(fmt.Sprint(s), b.now().Add(time.Duration(s)*time.Second))
				}
				synctest.Wait()
				if c.afterAdded != nil {
					c.afterAdded(b)
				}
				time.Sleep(2 * time.Second)
				if c.restart {
					b.restart(b.disk.AfterKill())
				}
				time.Sleep(5 * time.Second)
				b.want("1 3 5")
				if first := b.scheduler.FirstUndelivered(); first != 0 {
					t.Errorf("the log is kept from %d on, and the message is at 0", first)
				}
				progress := b.scheduler.Progress()
				b.faults.clear()
				b.failOver(progress)
				time.Sleep(time.Minute)
				b.want("1 3 5 waits 60")
			})
		})
	}
}

// A new master cannot read a message that the last one has delivered. It does not deliver it again when it can.
func TestDeliveredMessageIsUnreadableAtNextMaster(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := newBench(t)
		defer func() { b.stop() }()
		for _, s := range []int{60, 1, 3} {
			b.send(fmt.Sprint(s), b.now().Add(time.Duration(s)*time.Second))
		}
		time.Sleep(5 * time.Second)
		b.faults.unreadable.Store(b.physical(1), true)
		b.failOver(b.scheduler.Progress())
		synctest.Wait()
		b.faults.clear()
		time.Sleep(time.Minute)
		b.want("1 3 60")
	})
}

// The master changes in the slot in which it was elected or restarted. The messages that were delivered in this slot before are not repeated.
func TestFailoverInTheFirstSlot(t *testing.T) {
	t.Parallel()
	for name, begin := range map[string]func(*bench){
		"elected":   func(b *bench) { b.failOver(b.scheduler.Progress()) },
		"restarted": func(b *bench) { b.restart(b.disk) },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				b := newBench(t)
				defer func() { b.stop() }()
				b.send("last", b.now().Add(900*time.Millisecond))
				for _, body := range []string{"1", "2", "3"} {
					b.send(body, b.now().Add(100*time.Millisecond))
					time.Sleep(150 * time.Millisecond)
				}
				begin(b)
				synctest.Wait()
				b.failOver(b.scheduler.Progress())
				time.Sleep(time.Minute)
				b.want("1 2 3 last")
			})
		})
	}
}

// A new master has added a message and the copy that the last one has stored when it rolled it. After a restart it still delivers only one.
func TestRolledMessageAfterFailoverAndRestart(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := newBench(t, func(b *bench) { b.cfg.RollWindow = func() int64 { return 10 } })
		defer func() { b.stop() }()
		b.send("first", b.now().Add(9*time.Second))
		b.send("rolled", b.now().Add(12*time.Second))
		time.Sleep(7 * time.Second)
		b.failOver(b.scheduler.Progress())
		synctest.Wait()
		b.restart(b.disk)
		time.Sleep(time.Minute)
		b.want("first rolled")
	})
}

// The timer log is damaged while the broker runs. The index is built again, and no message is lost.
func TestTimerLogIsDamagedWhileRunning(t *testing.T) {
	t.Parallel()
	for name, size := range map[string]int64{"one unit": timerfile.UnitSize, "all later units": 10 * timerfile.UnitSize} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				b := newBench(t)
				defer func() { b.stop() }()
				for _, ms := range []int{1000, 10_100, 10_200, 10_300, 30_000} {
					b.send(fmt.Sprint(ms), b.now().Add(time.Duration(ms)*time.Millisecond))
				}
				if err := b.cancelMessage(b.send("cancelled", b.now().Add(20*time.Second))); err != nil {
					t.Fatal(err)
				}
				time.Sleep(3 * time.Second)
				f, err := b.disk.Open("/store/timerlog/"+segment.Name(0), os.O_RDWR)
				must(t, err)
				must(t, f.Zero(2*timerfile.UnitSize, size))
				time.Sleep(time.Minute)
				b.want("1000 10100 10200 10300 30000")
				if n := b.scheduler.Counts(); len(n) > 0 {
					t.Errorf("%v are pending", n)
				}
			})
		})
	}
}

// A cancelled message cannot be read when it is due. It is still cancelled when it can.
func TestCancelledMessageIsUnreadable(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := newBench(t)
		defer func() { b.stop() }()
		if err := b.cancelMessage(b.send("cancelled", b.now().Add(3*time.Second))); err != nil {
			t.Fatal(err)
		}
		b.send("other", b.now().Add(5*time.Second))
		b.faults.unreadable.Store(b.physical(0), true)
		time.Sleep(8 * time.Second)
		b.faults.clear()
		time.Sleep(time.Minute)
		b.want("other")
	})
}

// A message is due in the last millisecond of a slot, and arrives in it after the slot was ended. The master changes before it is delivered.
func TestMessageArrivesAtTheEndOfItsSlot(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := newBench(t)
		defer func() { b.stop() }()
		due := b.now().Add(time.Second)
		b.send("first", due)
		time.Sleep(time.Second)
		b.want("first")
		b.faults.refused.Store("last", true)
		b.send("last", due)
		synctest.Wait()
		progress := b.scheduler.Progress()
		b.failOver(progress)
		b.faults.clear()
		time.Sleep(time.Minute)
		b.want("first last")
	})
}

// Messages that are overdue when they arrive do not stop the progress, also if there is one in every slot.
func TestProgressWithLateMessages(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := newBench(t)
		defer func() { b.stop() }()
		synctest.Wait() // the scheduler runs; it would delay messages that are overdue at its start
		b.advance(500 * time.Millisecond)
		for range 100 {
			b.advance(time.Second) // the scheduler has not ended the last slot when the message arrives
			b.send("late", b.now().Add(-time.Millisecond))
			synctest.Wait()
		}
		if p, old := b.scheduler.Progress(), b.physical(90); p.First < old || p.Decided < old || p.LogOffset < old {
			t.Errorf("progress %+v, want all offsets after %d", p, old)
		}
	})
}

// A Java broker stores the slot of a message, but not its exact due time. Such a message is not early after it was rolled.
func TestMessageOfJavaBrokerIsRolled(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := newBench(t, func(b *bench) { b.cfg.RollWindow = func() int64 { return 4 } })
		defer func() { b.stop() }()
		b.send("first", b.now().Add(time.Second))
		m := b.timed("java", b.now().Add(20*time.Second))
		m.PreparedOffset = 0
		if a := b.append(&m); a.Status != store.OK {
			t.Fatal(a.Status, a.Err)
		}
		time.Sleep(20*time.Second - time.Millisecond)
		b.want("first")
		time.Sleep(time.Millisecond)
		b.want("first java")
	})
}
