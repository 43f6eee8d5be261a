// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package redelivery

import (
	"testing"
	"time"
)

func TestDuplicateRequests(t *testing.T) {
	t.Parallel()
	var q Requests
	now := time.Now()
	for i := range int64(maxStored) * 3 {
		id := RequestID{"%RETRY%G", 0, i}
		if exists, storing := q.find(id, now, nil); exists || storing {
			t.Fatalf("message %d is a duplicate", i)
		}
		q.end(id, now, now.Add(time.Hour))
	}
	if n := len(q.stored); n > maxStored {
		t.Errorf("%d copies are remembered, want at most %d", n, maxStored)
	}
	last := RequestID{"%RETRY%G", 0, maxStored*3 - 1}
	if exists, _ := q.find(last, now, nil); !exists {
		t.Error("the last copy is forgotten")
	}
	later := now.Add(time.Hour)
	if exists, storing := q.find(last, later, nil); exists || storing {
		t.Error("a copy that may be gone counts as existing")
	}
	if exists, storing := q.find(last, later, nil); exists || !storing {
		t.Error("a request while the copy is being stored is no duplicate")
	}
	if duplicates := q.end(last, later, time.Time{}); len(duplicates) != 1 {
		t.Errorf("%d duplicates wait for the copy, want 1", len(duplicates))
	}
	if exists, storing := q.find(last, later, nil); exists || storing {
		t.Error("a copy that was not stored counts as existing")
	}
}

// Copies that may be gone do not use memory until there are very many.
func TestExpiredRequestsAreForgotten(t *testing.T) {
	t.Parallel()
	q, now := &Requests{}, time.Now()
	for i := range int64(20 * minStored) {
		now = now.Add(time.Millisecond)
		q.find(RequestID{"%RETRY%G", 0, i}, now, nil)
		q.end(RequestID{"%RETRY%G", 0, i}, now, now.Add(100*time.Millisecond))
	}
	if n := len(q.stored); n > minStored {
		t.Errorf("%d copies are remembered, 100 exist", n)
	}
	if exists, _ := q.find(RequestID{"%RETRY%G", 0, 20*minStored - 100}, now, nil); !exists {
		t.Error("a copy that exists is forgotten")
	}
}
