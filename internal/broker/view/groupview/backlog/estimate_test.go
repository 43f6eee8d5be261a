// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package backlog

import (
	"fmt"
	"testing"

	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/wire/filter"
	"github.com/goddard-mq/goddard/internal/wire/message"
)

// queue is a queue of any length in which every hundredth message has the tags code 1 and the property n=0.
type queue struct{ entries, records int } // that were read

func (q *queue) Entries(_ string, _ int32, from int64, count int) []store.QueueEntry {
	q.entries += count
	entries := make([]store.QueueEntry, count)
	for i := range entries {
		at := from + int64(i)
		entries[i] = store.QueueEntry{PhysicalOffset: at, Size: 1, TagsCode: 1 + at%100}
	}
	return entries
}

func (q *queue) ReadProperties(buffer []byte, physicalOffset int64, r *message.Record) ([]byte, error) {
	q.records++
	r.Properties = message.AppendProperty(nil, "n", fmt.Sprint(physicalOffset%100))
	return buffer, nil
}

func TestCount(t *testing.T) {
	t.Parallel()
	expr, err := filter.Compile("n = 0")
	if err != nil {
		t.Fatal(err)
	}
	for name, f := range map[string]filter.Filter{"tags": filter.Tags([]int32{1}), "SQL92": filter.SQL(expr)} {
		for _, tt := range []struct{ from, end, want int64 }{{0, 1000, 10}, {1, 100, 0}, {7, 7, 0}, {9, 7, 0}, {500, 50_000_500, 500_000}} {
			q := &queue{}
			got := (&Estimator{Store: q}).Count(&f, "T", 0, tt.from, tt.end)
			if got != tt.want || q.entries > maxEntries || q.records > maxRecords {
				t.Errorf("%s in [%d, %d): %d, want %d; read %+v", name, tt.from, tt.end, got, tt.want, *q)
			}
		}
	}
}
