// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package pop

import (
	"slices"
	"strconv"
	"strings"
	"testing"
)

func TestOnlyReadyQueuesAreVisited(t *testing.T) {
	t.Parallel()
	const queues = 1283
	var sets readySets
	set := sets.renew(name{"G", "T"}, readyBasis{queues: queues}, 0)
	all := slices.Collect(set.around(700, queues))
	for _, id := range all {
		set.clear(id)
	}
	for _, id := range []int32{0, 63, 64, 699, 700, queues - 1, queues, 1 << 20} {
		sets.arrived("T", id)
	}
	sets.arrived("other", 5)
	if got := slices.Collect(set.around(700, queues)); len(all) != queues || !slices.Equal(got, []int32{700, queues - 1, 0, 63, 64, 699}) {
		t.Errorf("the first pop visits %d queues, and the next one %v", len(all), got)
	}
}

func TestMassDeletionIsCutIntoRecords(t *testing.T) {
	t.Parallel()
	master, slave := newTable(), newTable()
	for n := range 2000 {
		k := key{name{strings.Repeat("G", 5000), strconv.Itoa(n)}, 0}
		slave.create(k, 0)
		master.do(master.create(k, 0), change{op: opDrop})
	}
	from := 0
	for _, to := range append(master.cuts, len(master.out.buffer)) {
		if err := slave.replay(master.out.buffer[from:to]); err != nil || to-from > maxRecord+6000 {
			t.Fatalf("a record of %d bytes: %v", to-from, err)
		}
		from = to
	}
	if master.committed(from); len(slave.subscriptions)+len(slave.groups)+len(master.cuts) > 0 {
		t.Errorf("%d subscriptions and %d cuts are left", len(slave.subscriptions), len(master.cuts))
	}
}
