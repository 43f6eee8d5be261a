// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package groupview

import "testing"

func TestDroppedJumpsAreNotRuledOut(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct{ queues, each int }{
		"many jumps in a queue": {1, maxJumpsPerQueue + 1},
		"many queues":           {maxJumpQueues + 1, 1},
	} {
		var all jumps
		for n := range row.queues * row.each {
			if !all.completeSince(1) {
				t.Fatalf("%s: a jump is dropped after only %d", name, n)
			}
			offset := int64(n / row.queues)
			all.add(jumpKey{queueID: int32(n % row.queues)}, jump{from: offset, to: offset + 1, at: 5})
		}
		if all.completeSince(5) || !all.completeSince(6) || len(all.byQueue) > maxJumpQueues {
			t.Errorf("%s: %d queues, and jumps until %d are dropped", name, len(all.byQueue), all.forgotten)
		}
	}
}
