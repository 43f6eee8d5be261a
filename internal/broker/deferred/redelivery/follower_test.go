// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package redelivery

import (
	"context"
	"math"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/goddard-mq/goddard/internal/store"
)

// oneQueue is a store of which only a queue can be read.
type oneQueue struct {
	Store
	entries []store.QueueEntry
}

func (s oneQueue) QueueRange(string, int32) (begin, end int64) { return 0, int64(len(s.entries)) }

func (s oneQueue) Entries(_ string, _ int32, from int64, count int) []store.QueueEntry {
	return s.entries[from:][:count]
}

// slowSlaves is a store whose messages are released when the test says so.
type slowSlaves struct {
	Store
	released atomic.Int64
}

func (s *slowSlaves) Released() int64 { return s.released.Load() }

// A delivery counts at a stop if, and only if, the slaves have confirmed it by then.
func TestStopWhileWaitingForSlaves(t *testing.T) {
	t.Parallel()
	for released, want := range map[int64]bool{99: false, 100: true} {
		synctest.Test(t, func(t *testing.T) {
			st := &slowSlaves{}
			ctx, stop := context.WithCancel(t.Context())
			time.AfterFunc(retryAfter/2, func() {
				st.released.Store(released)
				stop()
			})
			b := batch{deliverer: NewDeliverer(DelivererConfig{Store: st})}
			if got := b.waitReleased(ctx, 100); got != want {
				t.Errorf("released up to %d of 100: delivered is %t", released, got)
			}
		})
	}
}

// The filler for a lost message has the physical offset 0. The search must not skip the messages before it.
func TestQueueOffsetWithAFiller(t *testing.T) {
	t.Parallel()
	const n = 9
	for lost := -1; lost < n; lost++ {
		var st oneQueue
		for i := range n {
			st.entries = append(st.entries, store.QueueEntry{PhysicalOffset: int64(i) * 100, Size: 100})
		}
		if lost >= 0 {
			st.entries[lost] = store.QueueEntry{Size: math.MaxInt32}
		}
		for want := range int64(n + 1) {
			if got := QueueOffset(st, store.QueueName{}, want*100); got > want || lost < 0 && got != want {
				t.Errorf("filler at %d: offset %d for the message at %d", lost, got, want)
			}
		}
	}
}

func (*slowSlaves) LogEnd() int64 { return 0 }

func (*slowSlaves) ParentOf(m *store.Message) int32 { return m.QueueID }
