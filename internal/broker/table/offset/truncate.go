// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package offset

// Topics returns the names of all topics in which a group has progress, sorted.
func (t *Table) Topics() (names []string) {
	for e := range t.all() {
		if len(names) == 0 || names[len(names)-1] != e.topic {
			names = append(names, e.topic)
		}
	}
	return names
}

// TruncateTopic corrects offsets beyond the end of a queue from which the group has read messages that are now lost.
// Otherwise it would miss the next messages. Offsets that were committed without reading here stay, as in RocketMQ, unless all is
// true or the topic is a lite topic. end returns the end of a queue. TruncateTopic returns the number of changed offsets.
func (t *Table) TruncateTopic(topic string, all bool, end func(queue int32) int64) (changed int) {
	t.mu.RLock()
	entries := t.byTopic.with(topic)
	t.mu.RUnlock()
	for _, e := range entries {
		e.mu.Lock()
		for i := range e.queues {
			q := &e.queues[i]
			// The end is read while the offsets cannot change: of a group that consumes at this moment it is never the smaller one.
			limit := end(q.id)
			read, _ := q.get(pulled)
			if read > limit {
				t.put(q, pulled, limit)
				t.touchLocked(e)
			}
			if start, ok := q.start(); ok && start > limit {
				e.setLocked(t, q, startBase+limit, true)
			}
			if at, _ := q.get(committed); at > limit && (read > limit || all || e.isLite()) {
				t.noteResetLocked(e, q, limit)
				t.put(q, committed, limit)
				t.revisedLocked(e)
				changed++
			}
		}
		e.mu.Unlock()
	}
	if changed > 0 {
		t.advance()
	}
	return changed
}
