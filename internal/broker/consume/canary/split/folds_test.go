// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package split

import (
	"testing"

	"github.com/goddard-mq/goddard/internal/wire/message"
)

func TestQueueCountsAsItsAncestor(t *testing.T) {
	t.Parallel()
	grown := Folds(nil).With("orders", Fold{Queues: 4, From: 100})
	twice := grown.With("orders", Fold{Queues: 8, From: 200})
	resized := grown.With("orders", Fold{Queues: 6, From: 300}) // It had 8 queues, then 6, and now has 12.
	restored, changed := resized.Confined(50)
	if !changed || len(twice["orders"]) != 1 {
		t.Errorf("confined: %t; two growths have the folds %v", changed, twice)
	}
	for situation, row := range map[string]struct {
		folds       Folds
		position    int64
		queue, want int32
	}{
		"no growth":                         {nil, 500, 7, 7},
		"an old queue":                      {grown, 500, 3, 3},
		"a child":                           {grown, 100, 7, 3},
		"a message from before the growth":  {grown, 99, 7, 7},
		"a grandchild":                      {twice, 500, 13, 1},
		"a child after another change":      {resized, 300, 11, 1},
		"a message from before that change": {resized, 299, 7, 3},
		"the end of the log is lost":        {restored, 50, 11, 1},
		"the topic was deleted":             {grown.Only(func(string) bool { return false }), 500, 7, 7},
	} {
		r := &message.Record{Topic: []byte("orders"), PhysicalOffset: row.position, QueueID: row.queue}
		if got := row.folds.queueOf(r); got != row.want {
			t.Errorf("%s: it counts as queue %d, want %d", situation, got, row.want)
		}
	}
}
