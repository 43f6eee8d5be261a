// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package replication

import (
	"testing"
	"time"
)

func TestPace(t *testing.T) {
	t.Parallel()
	const mib = 1 << 20
	for _, tt := range []struct {
		name                string
		gap, rate, arriving int64 // bytes, and bytes per second
		want                time.Duration
	}{
		{"no limit", 100 * mib, 0, 0, 0},
		{"the last part is copied at once", joinGap + 100*mib, 10 * mib, 0, 10 * time.Second},
		{"more arrives than the limit", joinGap + 100*mib, 10 * mib, 30 * mib, 10 * time.Second},
		{"a follower that the master may wait for", joinGap, mib, 0, 0},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			var p pace
			began := time.Unix(1000, 0)
			now := began
			for gap := tt.gap; gap > 0; gap -= mib {
				arrived := int64(0) // the follower learns of it with the next frame
				for {
					wait := p.wait(now, gap, func() int64 { return tt.rate })
					if wait == 0 {
						break
					}
					now, arrived = now.Add(wait), arrived+int64(wait.Seconds()*float64(tt.arriving))
				}
				gap += arrived
				if now.Sub(began) > time.Minute {
					t.Fatal("the follower does not catch up")
				}
			}
			if took := now.Sub(began); (took - tt.want).Abs() > tt.want/20 {
				t.Errorf("catching up takes %v, want %v", took, tt.want)
			}
		})
	}
}
