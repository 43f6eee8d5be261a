// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package compact

import (
	"errors"
	"testing"

	"github.com/goddard-mq/goddard/internal/disk/faultfs"
)

func TestLateDeletion(t *testing.T) {
	t.Parallel()
	for _, deleted := range []int64{20, 60} { // within the segments, and behind them
		s := openStore(t)
		fill(t, s, 80)
		position := func(offset int64) int64 { return s.Entries(testQueue.Topic, 0, offset, 1)[0].PhysicalOffset }
		c, start := open(t, s, faultfs.NewDisk()), position(deleted)
		must(t, c.compactUpTo(position(40)))
		expect := func(when string, c *Compactor) {
			first, err := c.firstAt(t.Context(), testQueue, 0)
			if must(t, err); 0 <= first && first < deleted || first < 0 && deleted < 40 {
				t.Errorf("%s: the segments begin at %d, and %d messages are deleted", when, first, deleted)
			}
		}
		s.HideBefore(testQueue.Topic, start)
		c.RemoveBefore(testQueue.Topic, start)
		expect("at once", c)
		must(t, errors.Join(c.round(t.Context(), nil, false), c.Incomplete()))
		expect("on disk", open(t, s, c.d.Files.FS))
	}
}
