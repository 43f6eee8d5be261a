// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package timer

import (
	"os"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/deferred/redelivery"
	"github.com/goddard-mq/goddard/internal/disk/segment"
	"github.com/goddard-mq/goddard/internal/store/timerfile"
	"github.com/goddard-mq/goddard/internal/wire/message"
)

func (s *faultyStore) EachRecord(from int64, use func(*message.Record) bool) error {
	if s.noScans.Load() {
		return errUnreadable
	}
	return s.Store.EachRecord(from, use)
}

// The index is built again while the commit log is unreadable. A message is overdue, so only the commit log shows that
// a later message was delivered.
func TestIndexIsBuiltWhileTheLogIsUnreadable(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := newBench(t)
		defer b.stop()
		b.send("overdue", b.now().Add(2*time.Second))
		b.send("delivered", b.now().Add(time.Second))
		b.send("last", b.now().Add(6*time.Second))
		time.Sleep(1500 * time.Millisecond)
		b.want("delivered")

		b.faults.noScans.Store(true)
		for i := range int64(3) {
			b.faults.unreadable.Store(b.physical(i), true)
		}
		f, err := b.disk.Open("/store/timerlog/"+segment.Name(0), os.O_RDWR)
		must(t, err)
		must(t, f.Zero(2*timerfile.UnitSize, timerfile.UnitSize))
		time.Sleep(7 * time.Second)
		b.faults.clear()
		b.send("new", b.now().Add(3*time.Second)) // The progress passes it before the others are read again.
		time.Sleep(time.Minute)
		b.want("delivered new overdue last")
	})
}

// A log that stays unreadable delays the messages that can be read, but not forever.
func TestLogThatCannotBeScanned(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := newBench(t)
		defer b.stop()
		b.faults.noScans.Store(true)
		began := time.Now()
		_, err := redelivery.FindDelivered(t.Context(), b.faulty, 0, b.store.LogEnd())
		if waited := time.Since(began); err == nil || waited != time.Minute {
			t.Errorf("the error is %v after %v", err, waited)
		}
	})
}

// The topic is deleted and created again while the store refuses a due message. The new topic must not get it.
func TestTopicIsReplacedBetweenTwoAttempts(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var createdAt atomic.Int64
		b := newBench(t, func(b *bench) {
			b.cfg.TopicExists = func(_ string, physical int64) bool { return physical >= createdAt.Load() }
		})
		defer b.stop()
		b.send("old", b.now().Add(time.Second))
		b.faults.refused.Store("old", true)
		synctest.Sleep(2 * time.Second)

		createdAt.Store(b.store.LogEnd())
		b.faults.clear()
		b.send("new", b.now().Add(time.Second))
		time.Sleep(time.Minute)
		b.want("new")
	})
}
