// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package pop

import (
	"maps"
	"testing"
)

func TestHoldersAreCopiedAndEndWithTheirLease(t *testing.T) {
	t.Parallel()
	master, k := newTable(), key{name{"G", "T"}, 3}
	q := master.start(k, 0)
	master.take(q, &demand{ordered: true, attempt: "first", popTime: 1, visibleAt: 100}, []int64{0, 1, 2}, 3)
	for offset := range int64(3) {
		master.renew(q, offset, 1, renewal{invisible: 100, holder: "a client"}, 2)
	}
	master.ack(q, 0, 1)
	master.renew(q, 1, 1, renewal{invisible: 100}, 3) // the client has given it up
	page, _ := master.page("", pageSize)
	for source, changes := range map[string][]byte{"log": master.out.buffer, "snapshot": page} {
		replica := newTable()
		if err := replica.replay(changes); err != nil {
			t.Fatal(err)
		}
		if got := replica.get(k); !maps.Equal(got.holders, map[int64]string{2: "a client"}) || got.attempt != "first" || len(replica.subscriptions) != 1 {
			t.Errorf("from the %s: holders %v, attempt %q, %d subscriptions", source, got.holders, got.attempt, len(replica.subscriptions))
		}
	}
	if master.do(q, change{op: opDrop}); len(master.held) > 0 {
		t.Errorf("a dropped queue still has holders: %v", master.held)
	}
}
