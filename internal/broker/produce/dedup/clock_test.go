// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package dedup

import (
	"testing"
	"time"
)

func TestEntryFromTheFutureLastsOneWindow(t *testing.T) {
	t.Parallel()
	const now, future, present = 1_000_000, 1, 2
	table := newTable(time.Minute)
	table.put(future, 1, now+time.Hour.Milliseconds(), 100)
	table.expire(now)
	table.put(present, 2, now+30_000, 100)
	for _, step := range []struct {
		after           int64
		future, present bool
	}{{60_000, true, true}, {61_000, false, true}, {91_000, false, false}} {
		table.expire(now + step.after)
		_, hasFuture := table.get(future)
		if _, hasPresent := table.get(present); hasFuture != step.future || hasPresent != step.present {
			t.Errorf("%+v: has %t and %t", step, hasFuture, hasPresent)
		}
	}
}
