// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package commitlog

import (
	"testing"
	"time"
)

func TestReadersPauseWhileSyncsAreDelayed(t *testing.T) {
	t.Parallel()
	const ms = time.Millisecond
	for _, c := range []struct {
		name       string
		usual      time.Duration // of the first 100 syncs
		last       time.Duration // of the last syncs,
		count      int           // of which there are so many
		read, then time.Duration // how long the read took, and when it ended after the last sync
		want       time.Duration // within 10 %
	}{
		{name: "no syncs", read: 20 * ms},
		{name: "a slow disk that is not busy", usual: 10 * ms, last: 15 * ms, count: 5, read: 20 * ms},
		{name: "a delayed sync", usual: ms, last: 12 * ms, count: 1, read: 20 * ms, want: 90 * ms},
		{name: "two delayed syncs", usual: ms, last: 6 * ms, count: 2, read: 20 * ms, want: 66 * ms},
		{name: "the delay is over", usual: ms, last: 12 * ms, count: 1, read: 20 * ms, then: 91 * ms},
		{name: "a read from the page cache", usual: ms, last: 12 * ms, count: 1, read: ms / 10},
		{name: "a short read", usual: ms, last: 12 * ms, count: 1, read: ms, want: 20 * ms},
		{name: "the disk hung", usual: ms, last: time.Minute, count: 1, read: time.Minute, want: 100 * ms},
		{name: "the disk has become slower for good", usual: ms, last: 10 * ms, count: 1000, read: 20 * ms},
	} {
		var p syncPriority
		now := time.Second
		sync := func(took time.Duration, count int) {
			for range count {
				p.synced(now, now+took)
				now += took
			}
		}
		sync(c.usual, 100)
		sync(c.last, c.count)
		if got := p.pause(now+c.then, c.read); (got - c.want).Abs() > c.want/10 {
			t.Errorf("%s: pause of %v, want %v", c.name, got, c.want)
		}
	}
}
