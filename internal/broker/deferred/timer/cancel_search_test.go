// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package timer

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/goddard-mq/goddard/internal/store"
)

func (s *faultyStore) Query(
	ctx context.Context, topic, key string, most int, begin, end int64,
) (store.QueryResult, error) {
	if s.slow.Load() {
		time.Sleep(10 * time.Millisecond)
	}
	return s.Store.Query(ctx, topic, key, most, begin, end)
}

// After a stop, a postponed message is overdue. The slot of its cancellation is loaded while the message is examined.
func TestCancellationIsLoadedDuringTheDelivery(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := newBench(t, func(b *bench) { b.noIndex = true })
		defer func() { b.stop() }()
		must(t, b.cancelMessage(b.send("cancelled", b.now().Add(unreadableWait+3*time.Second))))
		b.send("other", b.now().Add(2*unreadableWait))
		b.faults.unreadable.Store(b.physical(0), true)
		b.failOver(b.scheduler.Progress())
		time.Sleep(time.Second)
		b.stop()

		b.faults.clear()
		b.faults.slow.Store(true)
		time.Sleep(time.Minute)
		b.start()
		time.Sleep(time.Minute)
		b.want("other")
	})
}

func TestCancellationOutlastsFailedReadsWhileTheIndexIsBuilt(t *testing.T) {
	t.Parallel()
	for name, offsets := range map[string][]int64{"message": {0}, "cancellation": {1}, "both": {0, 1}} {
		for _, noIndex := range []bool{false, true} {
			for _, fault := range []time.Duration{time.Second, 25 * time.Second} {
				t.Run(fmt.Sprintf("%s for %v, noIndex=%t", name, fault, noIndex), func(t *testing.T) {
					synctest.Test(t, func(t *testing.T) {
						b := newBench(t, func(b *bench) { b.noIndex = noIndex })
						defer func() { b.stop() }()
						must(t, b.cancelMessage(b.send("cancelled", b.now().Add(3*time.Second))))
						b.send("other", b.now().Add(5*time.Second))
						synctest.Wait()
						for _, offset := range offsets {
							b.faults.unreadable.Store(b.physical(offset), true)
						}
						b.failOver(b.scheduler.Progress())
						time.Sleep(fault)
						b.faults.clear()
						time.Sleep(time.Minute)
						b.want("other")
					})
				})
			}
		}
	}
}

// Cancel must not return ErrNotFound here, because a client takes that for success.
func TestCancellationOfAMessageThatWasUnreadableWhenAdded(t *testing.T) {
	t.Parallel()
	for _, delay := range []time.Duration{unreadableWait / 2, 2 * unreadableWait} {
		synctest.Test(t, func(t *testing.T) {
			b := newBench(t, func(b *bench) { b.noIndex = true })
			defer func() { b.stop() }()
			b.faults.unreadable.Store(int64(0), true)
			h := b.send("cancelled", b.now().Add(delay))
			b.send("other", b.now().Add(delay))
			if err := b.cancelMessage(h); !errors.Is(err, errUnreadable) {
				t.Errorf("while the message is unreadable, the error is %v", err)
			}
			b.faults.clear()
			b.restart(b.disk)
			must(t, b.cancelMessage(h))
			time.Sleep(time.Minute)
			b.want("other")
		})
	}
}
