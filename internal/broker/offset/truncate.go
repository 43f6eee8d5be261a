// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package offset

import (
	"maps"
	"slices"
)

// Topics returns the names of all topics in which a group has progress, sorted.
func (t *Table) Topics() []string {
	t.mu.Lock()
	defer t.mu.Unlock()
	return slices.Sorted(maps.Keys(t.topics))
}

// TruncateTopic corrects offsets beyond the end of a queue from which the group has read messages that are now lost.
// Otherwise it would miss the next messages. Offsets that were committed without reading here stay, as in RocketMQ, unless all is
// true. end returns the end of a queue. TruncateTopic returns the number of changed offsets.
func (t *Table) TruncateTopic(topic string, all bool, end func(queue int32) int64) (changed int) {
	t.mu.Lock()
	entries := slices.Collect(maps.Values(t.topics[topic]))
	t.mu.Unlock()
	for _, e := range entries {
		e.mu.Lock()
		lower := func(queue int32, limit int64) {
			if e.committed[queue] > limit {
				e.committed[queue] = limit
				t.changedLocked(e)
				changed++
			}
		}
		for queue, pulled := range e.pulled {
			// The end is read after the offset: of a group that consumes at this moment it is never the smaller one.
			read := pulled.offset
			if limit := end(queue); read > limit {
				pulled.offset = limit
				lower(queue, limit)
			}
		}
		if all {
			for queue := range e.committed {
				lower(queue, end(queue))
			}
		}
		e.mu.Unlock()
	}
	if changed > 0 {
		t.advance()
	}
	return changed
}
