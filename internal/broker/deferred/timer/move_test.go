// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package timer

import (
	"math"
	"testing"
	"testing/synctest"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/deferred/relocate"
	"github.com/goddard-mq/goddard/internal/wire/message"
)

// A message is moved behind its cancellation. After its due time, a master examines it again that does not see the earlier records.
func TestMovedMessageOutlivesItsCancellation(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := newBench(t, func(b *bench) { b.noIndex = true })
		defer func() { b.stop() }()
		if err := b.cancelMessage(b.send("recalled", b.now().Add(5*time.Second))); err != nil {
			t.Fatal(err)
		}
		var r message.Record
		if _, err := b.store.ReadRecord(nil, b.physical(0), &r); err != nil {
			t.Fatal(err)
		}
		moved, err := (&relocate.Job{PropertyLimit: math.MaxInt}).Copy(&r)
		if err != nil {
			t.Fatal(err)
		}
		at := b.append(&moved).PhysicalOffset
		b.send("kept", b.now().Add(20*time.Second))
		time.Sleep(10 * time.Second)
		p := b.scheduler.Progress()
		p.First, p.Decided, p.LogOffset = at, at-1, at // as from a master that has just begun to build its index
		b.failOver(p)
		time.Sleep(time.Minute)
		b.want("kept")
		if first := b.scheduler.FirstUndelivered(); first != math.MaxInt64 {
			t.Errorf("the log is kept from %d on", first)
		}
	})
}
