// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package namespaceusage

import "github.com/goddard-mq/goddard/internal/store"

// A piece is measured exactly if it has at most runs*runLength messages. Otherwise, that many stand for all.
const (
	runs      = 8
	runLength = 128
	// pieces is the number of pieces into which a long queue is divided when it is measured for the first time.
	pieces = 16
)

// piece is the size of the messages at the queue offsets [from, to).
type piece struct{ from, to, bytes int64 }

// queueSize holds the adjacent pieces of a queue in the log. A change of the queue costs only a look at what has changed,
// and an error leaves together with the messages that have caused it.
type queueSize []piece

// entryReader returns up to count entries of a queue, beginning at a queue offset.
type entryReader func(from int64, count int) []store.QueueEntry

// bytes returns the size of all pieces.
func (q queueSize) bytes() (sum int64) {
	for _, p := range q {
		sum += p.bytes
	}
	return sum
}

// cut removes what lies outside of the offsets [low, end).
func (q queueSize) cut(low, end int64, read entryReader) queueSize {
	if len(q) > 0 && (low < q[0].from || end < q[len(q)-1].to) { // The queue was replaced, or has lost its end.
		return nil
	}
	for len(q) > 0 && q[0].to <= low {
		q = q[1:]
	}
	if len(q) > 0 && q[0].from < low {
		q[0] = measure(low, q[0].to, read)
	}
	return q
}

// missing returns the first offset that is not measured. low is the beginning of the queue, to which q must be cut.
func (q queueSize) missing(low int64) int64 {
	if len(q) == 0 {
		return low
	}
	return q[len(q)-1].to
}

// extend measures the offsets [low, end) that q lacks. q must be cut to these offsets.
func (q queueSize) extend(low, end int64, read entryReader) queueSize {
	length := max((end-low+pieces-1)/pieces, runs*runLength)
	for from := q.missing(low); from < end; from = q.missing(low) {
		next := measure(from, min(from+length, end), read)
		if last := len(q) - 1; last >= 0 && next.to-q[last].from <= length {
			q[last].to = next.to
			q[last].bytes += next.bytes
		} else {
			q = append(q, next)
		}
	}
	return q
}

// measure divides the offsets [from, to) into equal parts, and lets the first messages of each part stand for it.
func measure(from, to int64, read entryReader) piece {
	p := piece{from: from, to: to}
	parts := min((to-from+runLength-1)/runLength, runs)
	for i := range parts {
		first, end := from+(to-from)*i/parts, from+(to-from)*(i+1)/parts
		wanted := min(end-first, runLength)
		var messages, bytes int64
		for _, e := range read(first, int(wanted)) {
			if messages >= wanted { // An entry of a batch queue has several messages.
				break
			}
			messages += int64(e.Messages())
			if !e.Filler() {
				bytes += int64(e.Size)
			}
		}
		if messages > 0 {
			p.bytes += int64(float64(bytes) * float64(end-first) / float64(messages))
		}
	}
	return p
}
