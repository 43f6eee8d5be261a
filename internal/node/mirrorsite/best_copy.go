// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package mirrorsite

import (
	"cmp"
	"slices"
	"time"
)

// currentWithin is how far a copy may be behind the longest one, and still become the master because it has more old
// messages. Each server reads the source by itself, so their logs rarely end at the same offset when the source fails.
const currentWithin = time.Second

// bestCopy returns the candidate that should become the first master. self is the id of the local server. The criteria
// are, in this order:
//
//  1. The server has copied the source's topics, consumer groups and offsets.
//  2. Its log is the longest, or is behind that one by at most currentWithin.
//  3. It has the most old messages that have not expired.
//  4. It has the longest log.
//  5. It reports the fewest other lacks.
//  6. It is the local server.
func bestCopy(candidates []finished, self string) finished {
	rank := map[bool]int{true: 1}
	longest := slices.MaxFunc(candidates, func(a, b finished) int {
		return cmp.Or(rank[a.HasTables]-rank[b.HasTables], cmp.Compare(a.LogEnd, b.LogEnd))
	})
	current := slices.DeleteFunc(slices.Clone(candidates), func(f finished) bool {
		recent := f.CompleteUntil > 0 && longest.CompleteUntil-f.CompleteUntil <= currentWithin.Milliseconds()
		return f.HasTables != longest.HasTables || (f.LogEnd < longest.LogEnd && !recent)
	})
	return slices.MaxFunc(current, func(a, b finished) int {
		return cmp.Or(
			rank[b.lacksOldMessagesOf(a)]-rank[a.lacksOldMessagesOf(b)],
			cmp.Compare(a.LogEnd, b.LogEnd),
			len(b.Lacks)-len(a.Lacks),
			rank[a.Server == self]-rank[b.Server == self],
		)
	})
}

// lacksOldMessagesOf reports whether f has removed messages that other has, and that have not expired.
func (f *finished) lacksOldMessagesOf(other finished) bool {
	return f.LogBegin > other.NeededFrom && f.LogBegin <= other.LogEnd
}
