// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package delay

import (
	"context"
	"maps"
	"testing"
	"testing/synctest"
	"time"
)

func TestCount(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := newBench(t)
		b.s.stage(1, "orders", 0, "delivered")
		b.s.stage(16, "deleted", 0, "dropped")
		b.s.stage(3, "payments", 0, "waits")
		for range moveCount + 1 {
			b.s.stage(16, "orders", 0, "waits")
		}
		synctest.Sleep(2 * time.Second)
		b.stop()
		b.scheduler.cfg.TopicExists = func(topic string, _ int64) bool { return topic != "deleted" }

		byTopic, unknown := b.scheduler.Count(t.Context(), b.s)
		if want := map[string]int64{"orders": moveCount + 1, "payments": 1}; !maps.Equal(byTopic, want) || unknown != 0 {
			t.Errorf("counted %v and %d unknown, want %v", byTopic, unknown, want)
		}
		ended, cancel := context.WithCancel(t.Context())
		cancel()
		if byTopic, unknown = b.scheduler.Count(ended, b.s); len(byTopic) != 0 || unknown != moveCount+3 {
			t.Errorf("without time, counted %v and %d unknown", byTopic, unknown)
		}
	})
}
