// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package namespaceusage

import (
	"math"
	"math/rand/v2"
	"testing"

	"github.com/goddard-mq/goddard/internal/store"
)

// fakeQueue has the sizes of the messages of a queue, and counts the entries that are read.
type fakeQueue struct {
	sizes []int32
	low   int64
	reads int
	size  queueSize
}

func (f *fakeQueue) add(messages int, size func() int32) {
	for range messages {
		f.sizes = append(f.sizes, size())
	}
}

func (f *fakeQueue) read(from int64, count int) (entries []store.QueueEntry) {
	for _, size := range f.sizes[from:min(int(from)+count, len(f.sizes))] {
		entries = append(entries, store.QueueEntry{PhysicalOffset: 1, Size: size})
	}
	f.reads += len(entries)
	return entries
}

// relativeError measures the queue, and compares the result with its real size.
func (f *fakeQueue) relativeError() float64 {
	end := int64(len(f.sizes))
	f.size = f.size.cut(f.low, end, f.read).extend(f.low, end, f.read)
	var exact int64
	for _, size := range f.sizes[f.low:] {
		exact += int64(size)
	}
	return math.Abs(float64(f.size.bytes()-exact)) / float64(max(exact, 1))
}

func TestShortQueuesAreExact(t *testing.T) {
	t.Parallel()
	rng := rand.New(rand.NewPCG(1, 1))
	anySize := func() int32 { return 100 << rng.IntN(15) }
	var f fakeQueue
	f.add(16_000, anySize)
	for range 300 {
		if e := f.relativeError(); e != 0 {
			t.Fatalf("the error at the offsets %d to %d is %g", f.low, len(f.sizes), e)
		}
		added := rng.IntN(1000)
		f.add(added, anySize)
		f.low += int64(added)
	}
	f.sizes = f.sizes[:len(f.sizes)-100]
	if e := f.relativeError(); e != 0 {
		t.Errorf("after the queue has lost its end, the error is %g", e)
	}
}

func TestLongQueuesAreSampled(t *testing.T) {
	t.Parallel()
	rng := rand.New(rand.NewPCG(2, 2))
	var f fakeQueue
	f.add(500_000, func() int32 { return 100 << rng.IntN(8) })
	if e := f.relativeError(); e > 0.03 || f.reads > pieces*runs*runLength {
		t.Errorf("the error is %g after %d reads", e, f.reads)
	}
	f.reads = 0
	if f.relativeError(); f.reads > 0 {
		t.Errorf("%d entries of an unchanged queue were read", f.reads)
	}
	for range 100 {
		f.add(5000, func() int32 { return 100 })
		f.relativeError()
	}
	f.low = 500_000
	if e := f.relativeError(); e > 0.001 || len(f.size) > 4*pieces {
		t.Errorf("after the large messages have left, the error is %g, with %d pieces", e, len(f.size))
	}
}
