// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package groupcheck

import (
	"testing"
	"time"
)

func TestUnassignedQueues(t *testing.T) {
	t.Parallel()
	const found = "unassigned_queue T queue 2"
	type pull func(queue int, next int64)
	// Each queue has 100 messages. The job has a turn each minute, and never commits.
	for situation, row := range map[string]struct {
		turn func(minute int, queues []Queue, pull pull)
		want string
	}{
		"the job polls two of three queues": {func(_ int, _ []Queue, pull pull) { pull(0, 100); pull(1, 100) }, found},
		"the same in a busy topic": {func(_ int, queues []Queue, pull pull) {
			pull(0, queues[0].End)
			pull(1, queues[1].End)
			queues[0].End += 50
			queues[1].End += 50
		}, found},
		"the job polls all queues":  {func(_ int, _ []Queue, pull pull) { pull(0, 100); pull(1, 100); pull(2, 100) }, ""},
		"the job does not run":      {func(int, []Queue, pull) {}, ""},
		"one queue after the other": {func(minute int, _ []Queue, pull pull) { pull(minute/10, int64(minute%10+1)*10) }, ""},
		"a part of the job starts later": {func(minute int, _ []Queue, pull pull) {
			pull(0, 100)
			if minute >= 3 {
				pull(1, 100)
				pull(2, 100)
			}
		}, ""},
		"a member has paused a queue": {func(minute int, _ []Queue, pull pull) {
			if pull(0, 100); minute == 0 {
				pull(1, 10)
				pull(2, 10)
			}
		}, ""},
		"the other queues are read from a slave": {func(minute int, queues []Queue, pull pull) {
			pull(0, 100)
			for id := 1; id < 3; id++ {
				queues[id].Committed, queues[id].HasCommitted = int64(minute), true
			}
		}, ""},
		"the third queue is empty": {func(_ int, queues []Queue, pull pull) { pull(0, 100); pull(1, 100); queues[2].End = 0 }, ""},
	} {
		queues := []Queue{{End: 100}, {End: 100}, {End: 100}}
		f := newFixture(&Group{Name: "G", Members: []Member{{"c1", conn1}}, PullMode: true, Assigned: []Topic{{"T", queues}}})
		got := ""
		for minute := 0; minute < 30 && got == ""; minute++ {
			row.turn(minute, queues, func(id int, next int64) {
				queues[id].Pulled, queues[id].PulledAt, queues[id].PulledBy = next, f.now.UnixNano(), conn1
			})
			got = f.check(time.Minute)
		}
		if got != row.want {
			t.Errorf("%s: %q, want %q", situation, got, row.want)
		}
	}
}
