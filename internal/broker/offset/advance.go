// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package offset

import "strings"

// advanceLocked counts the messages between the committed offset of a queue and a new one. A reset consumes nothing, and neither does the first
// commit: the group may have started anywhere. A commit that was overtaken counts as negative, because the next one counts its messages again.
func (e *entry) advanceLocked(queue int32, offset int64) {
	before, known := e.committed[queue]
	if _, reset := e.reset[queue]; known && !reset && before >= 0 && offset >= 0 {
		e.advanced += offset - before
	}
}

// TakeAdvances calls f with the number of messages that each group has consumed in each topic since the last call, if there are any.
func (t *Table) TakeAdvances(f func(topic, group string, messages int64)) {
	t.entries.Each(func(_ string, e *entry) bool {
		e.mu.Lock()
		n := e.advanced
		e.advanced = 0
		e.mu.Unlock()
		if n > 0 && strings.IndexByte(e.group, separator) < 0 { // see BroadcastGroup
			f(e.topic, e.group, n)
		}
		return true
	})
}
