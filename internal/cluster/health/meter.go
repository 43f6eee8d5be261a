// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package health

import (
	"maps"
	"slices"
	"time"
)

const (
	// SampleInterval is the time between two calls of Meter.Add.
	SampleInterval = time.Second
	windowSamples  = 4                // of which floor and mean are taken
	syncMemory     = 30 * time.Second // for which the time of a sync counts. Rare messages fill the window slowly
	recentMemory   = 2 * windowSamples * SampleInterval

	// diskBytesPerSecond is what any healthy disk writes. A follower that catches up has longer syncs than the others because they are larger.
	diskBytesPerSecond = 50 << 20
	// stalledWrites is the time of the writes of one sample, beyond what their size explains, which shows that they have waited for a sync.
	stalledWrites = 500 * time.Millisecond
	// busyBytes per sample reach the followers of a master whose link is fully used, but not faulty.
	busyBytes = 8 << 20
)

// Sample is the state of a broker at one moment. Counts, times and offsets are totals, of which the Meter takes differences.
type Sample struct {
	Writes, Syncs       int64 // of the log
	WriteTime, SyncTime time.Duration
	AsyncFlush          bool // messages wait only for the syncs that create a log file
	FailedReads         int64
	LogEnd, Confirmed   int64

	RoundTrips []time.Duration         // of the last heartbeat to each controller
	Lags       map[int64]time.Duration // of the followers of a master, by id
}

// Meter turns samples into the times and rates of a Report. The zero value is ready to use. It is not safe for
// concurrent use.
//
// The disk is measured by the real writes to the log, without test writes. A server with traffic has real writes to
// measure. On a server without traffic, a slow disk delays no client, and test writes would only keep the disk from
// being idle.
type Meter struct {
	last                    *Sample
	syncs, waits, roundTrip window // waits: the part of syncs that messages wait for, and that their size does not explain
	lags                    map[int64]window
	busy                    time.Time // when the followers last got busyBytes
	stalled                 time.Time // when writes last took stalledWrites
}

// Add adds a sample, and returns a report with the fields that follow from the samples.
func (m *Meter) Add(now time.Time, s Sample) Report {
	last := m.last
	if m.last = &s; last == nil {
		last = &s
	}
	m.syncs, m.waits, m.roundTrip = m.syncs.since(now.Add(-syncMemory)), m.waits.since(now.Add(-syncMemory)), m.roundTrip.since(now.Add(-recentMemory))
	m.addDisk(now, last, &s)
	if n := len(s.RoundTrips); n > 0 {
		m.roundTrip = m.roundTrip.with(now, slices.Sorted(slices.Values(s.RoundTrips))[n/2])
	}
	if s.Confirmed-last.Confirmed >= busyBytes {
		m.busy = now
	}
	r := Report{
		Measured: true, FailedReads: s.FailedReads - last.FailedReads,
		SyncMillis: m.syncs.meanMillis(), SyncFloorMillis: m.waits.floorMillis(),
		RoundTripMillis: m.roundTrip.meanMillis(), RoundTripFloorMillis: m.roundTrip.floorMillis(),
	}
	m.addLags(now, s.Lags, &r)
	return r
}

func (m *Meter) addDisk(now time.Time, last, s *Sample) {
	writes, syncs := s.Writes-last.Writes, s.Syncs-last.Syncs
	write, sync := (s.WriteTime-last.WriteTime)/time.Duration(max(writes, 1)), (s.SyncTime-last.SyncTime)/time.Duration(max(syncs, 1))
	transfer := time.Duration(float64(max(s.LogEnd-last.LogEnd, 0)) / diskBytesPerSecond * float64(time.Second))
	if s.WriteTime-last.WriteTime-transfer >= stalledWrites {
		m.stalled = now
	}
	wait, count := write+sync, syncs
	if s.AsyncFlush && (now.Sub(m.stalled) > syncMemory || syncs == 0 && write >= slowSyncMillis*time.Millisecond) {
		wait, count = write, writes
	}
	if count == 0 {
		return
	}
	m.syncs, m.waits = m.syncs.with(now, write+sync), m.waits.with(now, max(wait-transfer/time.Duration(count), 0))
}

func (m *Meter) addLags(now time.Time, lags map[int64]time.Duration, r *Report) {
	before := m.lags
	m.lags = make(map[int64]window, len(lags))
	for i, id := range slices.Sorted(maps.Keys(lags)) {
		w := before[id].with(now, lags[id])
		m.lags[id] = w
		if i == 0 || w.meanMillis() < r.LagMillis {
			r.LagMillis, r.LagFloorMillis = w.meanMillis(), w.floorMillis()
		}
		if len(lags) > 1 && w.floorMillis() > r.SlowestLagFloorMillis {
			r.SlowestFollower, r.SlowestLagFloorMillis = id, w.floorMillis()
		}
	}
	if now.Sub(m.busy) < windowSamples*SampleInterval {
		r.LagFloorMillis = 0
	}
}

// window has the last values of a time, the oldest first.
type window []timing

type timing struct {
	at   time.Time
	took time.Duration
}

func (w window) with(now time.Time, took time.Duration) window {
	return append(w[max(len(w)+1-windowSamples, 0):], timing{now, took})
}

func (w window) since(oldest time.Time) window {
	return slices.DeleteFunc(w, func(t timing) bool { return t.at.Before(oldest) })
}

// meanMillis returns 0 only for an empty window.
func (w window) meanMillis() int64 {
	if len(w) == 0 {
		return 0
	}
	var sum time.Duration
	for _, t := range w {
		sum += t.took
	}
	return max(sum.Milliseconds()/int64(len(w)), 1)
}

// floorMillis returns 0 until the window is full.
func (w window) floorMillis() int64 {
	if len(w) < windowSamples {
		return 0
	}
	floor := w[0].took
	for _, t := range w {
		floor = min(floor, t.took)
	}
	return floor.Milliseconds()
}
