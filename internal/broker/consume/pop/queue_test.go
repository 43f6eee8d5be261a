// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package pop

import (
	"slices"
	"testing"
)

// leasedQueue returns a queue whose messages 0 to 2 were popped at the time 10, and are invisible until 100.
func leasedQueue(ordered bool) (*table, *queue) {
	t := newTable()
	q := t.start(key{name{"g", "t"}, 0}, 0)
	t.take(q, &demand{ordered: ordered, attempt: "first", popTime: 10, visibleAt: 100}, []int64{0, 1, 2}, 3)
	return t, q
}

func offsetsOf(leases []lease) (offsets []int64) {
	for _, l := range leases {
		offsets = append(offsets, l.offset)
	}
	return offsets
}

func TestWhatAnOrderedPopGetsAgain(t *testing.T) {
	t.Parallel()
	for _, row := range []struct {
		situation string
		attempt   string
		retries   int32
		limit     int
		now       int64
		want      []int64
	}{
		{"another consumer has the messages", "second", 5, 10, 99, nil},
		{"the same attempt is repeated", "first", 5, 10, 99, []int64{0, 1, 2}},
		{"a repetition is no retry", "first", 0, 10, 99, []int64{0, 1, 2}},
		{"the leases have ended", "second", 5, 10, 100, []int64{0, 1, 2}},
		{"the pop has a limit", "second", 5, 2, 100, []int64{0, 1}},
		{"only the first message has its last attempt", "second", 1, 10, 100, []int64{0}},
		{"the first message is a dead letter", "second", 0, 10, 100, nil},
	} {
		table, q := leasedQueue(true)
		again, fresh := table.plan(q, &demand{ordered: true, attempt: row.attempt, retries: row.retries}, row.limit, row.now)
		if got := offsetsOf(again); fresh || !slices.Equal(got, row.want) {
			t.Errorf("%s: offsets %v again, want %v; new messages: %t", row.situation, got, row.want, fresh)
		}
	}
}

// The oldest message is not exhausted, because its last delivery does not count. The messages behind it are.
func TestLoweredRetryLimitDoesNotBlockAnOrderedQueue(t *testing.T) {
	t.Parallel()
	table, q := leasedQueue(true)
	table.do(q, change{op: opLease, offset: 0, popTime: 10, visibleAt: 100, uncounted: true})
	retries := int32(16)
	limit := func(string) int32 { return retries }
	if dead, _ := table.ended(100, 10, limit); len(dead) != 0 {
		t.Fatalf("%d dead letters before the limit is lowered", len(dead))
	}

	retries = 0
	pop := &demand{ordered: true, attempt: "second", retries: retries}
	if again, _ := table.plan(q, pop, 10, 200); len(again) != 0 {
		t.Fatalf("offsets %v again, although two messages must become dead letters first", offsetsOf(again))
	}
	dead, _ := table.ended(200, 10, limit)
	for _, e := range dead {
		table.finish(q, e.lease)
	}
	if again, _ := table.plan(q, pop, 10, 200); len(dead) != 2 || !slices.Equal(offsetsOf(again), []int64{0}) {
		t.Errorf("%d dead letters, want 2; offsets %v again, want [0]", len(dead), offsetsOf(again))
	}
}

func TestWhichDeliveriesCountAsRetries(t *testing.T) {
	t.Parallel()
	for situation, row := range map[string]struct {
		uncounted bool
		now       int64
		want      int32
	}{
		"after the end of the lease":    {false, 100, 1},
		"a repetition within the lease": {false, 99, 0},
		"after a suspension":            {true, 100, 0},
	} {
		l := lease{visibleAt: 100, uncounted: row.uncounted}
		if got := l.nextRedeliveries(row.now); got != row.want {
			t.Errorf("%s: %d redeliveries, want %d", situation, got, row.want)
		}
	}
}

func TestOnlyTheLastAttemptCanBeRepeated(t *testing.T) {
	t.Parallel()
	table, q := leasedQueue(true)
	second := &demand{ordered: true, attempt: "second", retries: 5, popTime: 100, visibleAt: 200}
	again, _ := table.plan(q, second, 10, 100)
	if !table.retake(q, second, again, 100) {
		t.Fatal("the messages are not delivered again")
	}
	if q.locked(second, 150) || !q.locked(&demand{ordered: true, attempt: "first", retries: 5}, 150) {
		t.Error("the queue is not reserved for the second attempt")
	}
	if _, fresh := table.plan(q, &demand{}, 10, 150); !fresh || q.ordered {
		t.Error("a pop without order does not end the order")
	}
}

// The store is read without the lock of the table. A lease that has changed meanwhile must stay as it is.
func TestOutdatedCopyOfALeaseHasNoEffect(t *testing.T) {
	t.Parallel()
	for action, act := range map[string]func(*table, *queue, lease){
		"finish":   (*table).finish,
		"postpone": func(t *table, q *queue, l lease) { t.postpone(q, l, 999) },
		"retake":   func(t *table, q *queue, l lease) { t.retake(q, &demand{visibleAt: 999}, []lease{l}, 100) },
	} {
		table, q := leasedQueue(false)
		read := slices.Collect(q.leases.from(0))
		table.ack(q, 0, 10)
		renewed, _ := table.renew(q, 1, 10, renewal{invisible: 500}, 50)
		for _, l := range read {
			act(table, q, l)
		}
		if _, back := q.leases.get(0); back || !q.has(renewed) || q.has(read[2]) {
			t.Errorf("%s: the leases are %+v, want only the last one changed", action, slices.Collect(q.leases.from(0)))
		}
	}
}

func TestRenewalCanKeepTheHandle(t *testing.T) {
	t.Parallel()
	table, q := leasedQueue(false)
	table.renew(q, 0, 10, renewal{invisible: 500, keepHandle: true}, 50)
	if state := table.ack(q, 0, 10); state != current {
		t.Errorf("the handle has the state %d", state)
	}
}

func TestLeasesAreConfinedToTheStoredMessages(t *testing.T) {
	t.Parallel()
	for _, row := range []struct {
		low, end, cursor int64
		leases           []int64
	}{
		{0, 9, 3, []int64{0, 1, 2}},
		{1, 9, 3, []int64{1, 2}},
		{0, 2, 2, []int64{0, 1}},
		{5, 9, 5, nil},
	} {
		table, q := leasedQueue(false)
		table.confine(q, row.low, row.end)
		if got := offsetsOf(slices.Collect(q.leases.from(0))); q.cursor != row.cursor || !slices.Equal(got, row.leases) {
			t.Errorf("%+v: cursor %d, leases %v", row, q.cursor, got)
		}
	}
}
