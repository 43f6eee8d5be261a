// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package proxy

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

func TestQueuesGetEqualSharesAtEachRate(t *testing.T) {
	t.Parallel()
	const queues, messages = 24, 24_000
	for _, row := range []struct {
		pause  time.Duration // between two messages
		inARow int
	}{
		{time.Second, 1},
		{2 * time.Millisecond, 1},
		{100 * time.Microsecond, 20},
	} {
		synctest.Test(t, func(t *testing.T) {
			var turns queueTurns
			var chosen []int32
			shares := make([]int, queues)
			for range messages {
				time.Sleep(row.pause)
				queue := turns.next(queues)
				chosen = append(chosen, queue)
				shares[queue]++
			}
			if slices.Max(shares)-slices.Min(shares) > row.inARow {
				t.Errorf("with pauses of %v, the queues have got %v messages", row.pause, shares)
			}
			late := chosen[messages-1200:]
			if got := 1200 / (len(slices.Compact(late)) - 1); got != row.inARow {
				t.Errorf("with pauses of %v, a queue gets %d messages in a row, want %d", row.pause, got, row.inARow)
			}
			time.Sleep(time.Minute)
			if first := turns.next(queues); turns.next(queues) == first {
				t.Error("after a quiet minute, two messages go to the same queue")
			}
		})
	}
}
