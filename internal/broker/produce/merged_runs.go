// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package produce

// A run consists of messages of one merged request that are appended with one call of the store. Their records are
// adjacent in the log, and have consecutive offsets in one queue. So they have one outcome, which is counted and turned
// into a result once. A message that is refused, or needs special handling, is a run of its own.

import (
	"slices"
	"sync"

	"github.com/goddard-mq/goddard/internal/store"
)

// appendCollector collects the ordinary messages of a MergedRequest that have passed their checks, and divides them
// into runs.
type appendCollector struct {
	sender  *Sender
	results *mergedResults
	series  bool // see MergedRequest.Series

	messages   []store.Message // holds the messages in the order of the request
	properties []byte          // holds the properties of the messages
	runOf      []int           // runOf[i] is the index in runs of the run of messages[i]
	runs       []collectedRun  // holds the runs in the order of their first messages
	newest     map[int32]int   // holds the index in runs of the last run of each queue

	sorted []store.Message // is the buffer of sortByRun
}

// collectedRun is a run that is not appended yet.
type collectedRun struct {
	*mergedRun
	noWait bool
	room   int64 // is the number of bytes by which the run may still grow
	next   int   // is the position in appendCollector.sorted for the next message of the run
}

var collectorPool = sync.Pool{New: func() any { return &appendCollector{newest: map[int32]int{}} }}

func newCollector(h *Sender, results *mergedResults, series bool) *appendCollector {
	a := collectorPool.Get().(*appendCollector)
	a.sender = h
	a.results = results
	a.series = series
	return a
}

// stopped reports whether the request is a series of which nothing more may be appended.
func (a *appendCollector) stopped() bool { return a.series && a.results.failed.Load() }

// finish appends the remaining messages, and returns a to the pool.
func (a *appendCollector) finish() {
	a.appendAll()
	a.sender = nil
	a.results = nil
	collectorPool.Put(a)
}

// add saves the message of s for the next call of appendAll. It copies the message and its properties, but not its
// body. So the body must stay valid until appendAll is called.
func (a *appendCollector) add(s *sending) {
	a.runOf = append(a.runOf, a.join(s))
	from := len(a.properties)
	a.properties = append(a.properties, s.message.Properties...)
	a.messages = append(a.messages, s.message)
	a.messages[len(a.messages)-1].Properties = a.properties[from:]
}

// join adds the message of s to the last run of its queue, or begins a new run. It returns the index of the run.
func (a *appendCollector) join(s *sending) int {
	m := &s.message
	size := int64(RecordSize(m))
	// The log gets a series in the order of the request, so that a crash can cut off only its end.
	if i, found := a.newest[m.QueueID]; found && (!a.series || i == len(a.runs)-1) {
		run := &a.runs[i]
		if size <= run.room && m.NoWait == run.noWait && s.messageType() == run.pending.messageType {
			run.room -= size
			run.pending.sends++
			a.results.extend(run.mergedRun)
			return i
		}
	}
	// Limit one append to 1/16 of a log file. The store never splits an append across files. If the append does not fit
	// into the current file, the rest of that file is wasted. If it is larger than a whole file, the store refuses it.
	limit := s.cfg.Store.LogFileBytes / 16
	run := a.results.addRun()
	run.pending.set(s)
	a.runs = append(a.runs, collectedRun{mergedRun: run, noWait: m.NoWait, room: limit - size})
	a.newest[m.QueueID] = len(a.runs) - 1
	return len(a.runs) - 1
}

// appendAll appends to the log all messages that have been collected so far. Messages for the same queue keep their
// order.
func (a *appendCollector) appendAll() {
	if len(a.messages) == 0 {
		return
	}
	rest := a.sortByRun()
	for _, run := range a.runs {
		n := int(run.pending.sends)
		if a.stopped() {
			a.sender.inFlight.Add(-int64(n))
			run.refuse(ErrDeclined)
			continue
		}
		a.results.await(run.mergedRun, n)
		a.sender.d.Store.AppendTogether(rest[:n], run.mergedRun)
		rest = rest[n:]
	}
	clear(a.messages)
	clear(a.sorted)
	clear(a.runs)
	clear(a.newest)
	a.messages = a.messages[:0]
	a.sorted = a.sorted[:0]
	a.runs = a.runs[:0]
	a.runOf = a.runOf[:0]
	a.properties = a.properties[:0]
}

// sortByRun returns the messages of the first run, followed by those of the second run, and so on.
func (a *appendCollector) sortByRun() []store.Message {
	if slices.IsSorted(a.runOf) {
		return a.messages
	}
	total := 0
	for i := range a.runs {
		a.runs[i].next = total
		total += int(a.runs[i].pending.sends)
	}
	a.sorted = slices.Grow(a.sorted, total)[:total]
	for i, index := range a.runOf {
		run := &a.runs[index]
		a.sorted[run.next] = a.messages[i]
		run.next++
	}
	return a.sorted
}
