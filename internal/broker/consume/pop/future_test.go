// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package pop

import "testing"

func TestLeaseFromTheFutureLastsItsInvisibleTime(t *testing.T) {
	t.Parallel()
	const now, popTime, invisible = 1_000_000, 4_600_000, 30_000
	table := newTable()
	q := table.start(key{name: name{"g", "t"}}, 2)
	for offset := range int64(2) {
		table.do(q, change{op: opLease, offset: offset, popTime: popTime, visibleAt: popTime + invisible})
	}
	expect := func(at int64, want int) {
		t.Helper()
		table.shortenFutureLeases(at)
		list, _ := table.ended(at, 10, func(string) int32 { return 16 })
		if len(list) != want || table.hasFutureLeases(at) {
			t.Fatalf("after %d ms, %d leases end instead of %d", at-now, len(list), want)
		}
		for _, e := range list {
			table.finish(q, e.lease)
		}
	}
	expect(now, 0)
	if _, state := table.renew(q, 1, popTime, renewal{invisible: invisible}, now+10_000); state != current {
		t.Fatal("the receipt handle is not valid any more")
	}
	expect(now+10_000, 0)
	expect(now+invisible-1, 0)
	expect(now+invisible, 1)
	expect(now+10_000+invisible, 1)
}
