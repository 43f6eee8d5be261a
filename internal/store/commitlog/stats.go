// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package commitlog

import (
	"sync/atomic"
	"time"

	"github.com/goddard-mq/goddard/internal/observe/histogram"
)

// PutBounds are RocketMQ's buckets of append durations, and three below a millisecond.
var PutBounds = histogram.Bounds{
	int64(100 * time.Microsecond), int64(250 * time.Microsecond), int64(500 * time.Microsecond),
	int64(time.Millisecond), int64(10 * time.Millisecond), int64(50 * time.Millisecond), int64(100 * time.Millisecond), int64(200 * time.Millisecond),
	int64(500 * time.Millisecond), int64(time.Second), int64(2 * time.Second), int64(3 * time.Second), int64(4 * time.Second), int64(5 * time.Second),
	int64(10 * time.Second),
}

// quickPuts is the number of bounds that RocketMQ does not have.
const quickPuts = 3

// PutBuckets is the number of RocketMQ's buckets. The last one has no upper bound.
const PutBuckets = 13

// SyncBounds are the buckets of the durations of fsync calls.
var SyncBounds = histogram.Bounds{
	int64(100 * time.Microsecond), int64(250 * time.Microsecond), int64(500 * time.Microsecond),
	int64(time.Millisecond), int64(2500 * time.Microsecond), int64(5 * time.Millisecond), int64(10 * time.Millisecond), int64(25 * time.Millisecond),
	int64(50 * time.Millisecond), int64(100 * time.Millisecond), int64(250 * time.Millisecond), int64(500 * time.Millisecond), int64(time.Second), int64(5 * time.Second),
}

// Stats are counters since startup.
type Stats struct {
	Appended  atomic.Int64 // messages
	Bytes     atomic.Int64
	Failed    atomic.Int64        // accepted appends that failed later
	PutTimes  histogram.Histogram // ns, with PutBounds
	Syncs     histogram.Histogram // ns, with SyncBounds
	Writes    atomic.Int64        // groups
	WriteTime atomic.Int64        // of all Writes, ns
	PutMax    atomic.Int64        // ns
}

func (s *Stats) stored(messages int, bytes int64, took time.Duration) {
	s.Appended.Add(int64(messages))
	s.Bytes.Add(bytes)
	s.PutTimes.Observe(PutBounds, int64(took))
	for old := s.PutMax.Load(); int64(took) > old; old = s.PutMax.Load() {
		if s.PutMax.CompareAndSwap(old, int64(took)) {
			break
		}
	}
}

// PutCounts returns the numbers of appends in RocketMQ's buckets.
func (s *Stats) PutCounts() (counts [PutBuckets]int64) {
	for i := range len(PutBounds) + 1 {
		counts[max(i-quickPuts, 0)] += s.PutTimes.Bucket(i)
	}
	return counts
}
