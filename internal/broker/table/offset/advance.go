// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package offset

// advanceLocked counts the messages between the committed offset of a queue and a new one. A reset consumes nothing, and neither does the first
// commit: the group may have started anywhere. A commit that was overtaken counts as negative, because the next one counts its messages again.
func (e *entry) advanceLocked(t *Table, q *queue, offset int64) {
	if before, known := q.get(committed); known && !q.has[reset] && before >= 0 && offset >= 0 && offset != before {
		e.advanced += offset - before
		t.uncounted.addLocked(e)
	}
}

// TakeAdvances calls f with the number of messages that each group has consumed in each topic since the last call, if there are any. f must not
// use the table, and calls must not run concurrently.
func (t *Table) TakeAdvances(f func(topic, group string, messages int64)) {
	t.uncounted.take(func(e *entry) bool {
		if e.advanced > 0 && !e.gone && !isBroadcast(e.group) {
			f(e.topic, e.group, e.advanced)
		}
		e.advanced = 0
		return true
	})
}
