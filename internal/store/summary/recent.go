// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package summary

import (
	"sort"

	"github.com/goddard-mq/goddard/internal/vsync"
)

const (
	// MaxBytes limits the memory of Recent. That is enough for about 30,000 records.
	MaxBytes = 1 << 20
	// overhead is about the memory that a summary takes in Recent besides its bytes.
	overhead = 64
)

// Recent holds the newest summaries of a log. The zero value is empty. Its methods may be called concurrently, and call
// nothing while they hold its lock.
type Recent struct {
	mu    vsync.Mutex
	list  []Summary // is in the order of the log, and may have gaps
	bytes int
}

// Add keeps a summary, which must not be changed afterwards. It replaces those that do not end before it, and drops
// the oldest ones beyond MaxBytes.
func (r *Recent) Add(s Summary) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.cutLocked(s.Begin())
	r.list = append(r.list, s)
	r.bytes += len(s) + overhead
	for r.bytes > MaxBytes {
		r.bytes -= len(r.list[0]) + overhead
		r.list[0] = nil
		r.list = r.list[1:]
	}
}

// Cut drops the summaries that end after a physical offset, because other records will be there.
func (r *Recent) Cut(offset int64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.cutLocked(offset)
}

func (r *Recent) cutLocked(offset int64) {
	for last := len(r.list) - 1; last >= 0 && r.list[last].End() > offset; last-- {
		r.bytes -= len(r.list[last]) + overhead
		r.list[last] = nil
		r.list = r.list[:last]
	}
}

// From returns the first summary that begins at or after a physical offset, or nil.
func (r *Recent) From(offset int64) Summary {
	r.mu.Lock()
	defer r.mu.Unlock()
	if list := r.fromLocked(offset); len(list) > 0 {
		return list[0]
	}
	return nil
}

// Append appends the summaries that begin in the range [from, to) of the log to dst.
func (r *Recent) Append(dst []byte, from, to int64) []byte {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, s := range r.fromLocked(from) {
		if s.Begin() >= to {
			break
		}
		dst = append(dst, s...)
	}
	return dst
}

func (r *Recent) fromLocked(offset int64) []Summary {
	return r.list[sort.Search(len(r.list), func(i int) bool { return r.list[i].Begin() >= offset }):]
}
