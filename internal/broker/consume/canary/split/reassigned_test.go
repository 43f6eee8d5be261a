// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package split

import (
	"testing"

	"github.com/goddard-mq/goddard/internal/wire/message"
)

func TestReassigned(t *testing.T) {
	t.Parallel()
	first := Reassigned(nil).With("orders", Span{QueueID: 2, From: 5, Before: 100}, Span{QueueID: 0, From: 7, Before: 100})
	c := first.With("orders",
		Span{QueueID: 2, From: 9, Before: 200}, Span{QueueID: 0, From: 3, Before: 100},
		Span{QueueID: 2, From: 6, Before: 90})
	if first.Len() != 2 || c.Len() != 3 || c.Within(100, 500).Len() != 1 {
		t.Errorf("the spans are %v, and then %v", first, c)
	}
	for _, row := range []struct {
		in               Reassigned
		queueID          int32
		offset, position int64
		want             bool
	}{
		{c, 2, 4, 40, false},
		{c, 2, 5, 99, true},
		{c, 2, 8, 100, false},
		{c, 2, 9, 150, true},
		{c, 1, 9, 50, false},
		{c, 0, 3, 50, true},
		{first, 0, 3, 50, false},
		{c.Within(0, 150), 2, 9, 150, false},
	} {
		r := &message.Record{Topic: []byte("orders"), QueueID: row.queueID, QueueOffset: row.offset}
		r.PhysicalOffset = row.position
		if row.in.has(r) != row.want {
			t.Errorf("wrong result for %+v", row)
		}
	}
}
