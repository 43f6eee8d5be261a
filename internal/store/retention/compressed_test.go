// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package retention

import (
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func TestRemovalsWaitForCompression(t *testing.T) {
	t.Parallel()
	type step struct {
		seconds time.Duration
		used    int64 // is the usage in percent before any removal
		pending bool
	}
	for situation, row := range map[string]struct {
		steps []step
		waits bool
	}{
		"nothing is left to compress":       {[]step{{0, 80, false}}, false},
		"the disk is far from a refusal":    {[]step{{0, 80, true}, {3600, 87, true}}, true},
		"it is close, and gets emptier":     {[]step{{0, 92, true}, {50, 91, true}}, true},
		"it is close, and gets fuller":      {[]step{{0, 88, true}, {1, 89, true}}, false},
		"it stays close for a minute":       {[]step{{0, 92, true}, {60, 91, true}}, false},
		"it has been close before":          {[]step{{0, 88, true}, {1, 87, true}, {90, 89, true}}, true},
		"compression has been too slow":     {[]step{{0, 88, true}, {1, 89, true}, {1, 80, true}}, false},
		"compression has caught up with it": {[]step{{0, 88, true}, {1, 89, true}, {1, 80, false}, {15, 80, true}}, true},
		"it keeps up with new files":        {[]step{{0, 80, true}, {1, 80, false}, {10, 80, true}}, false},
	} {
		s := newFakeStore(t)
		nothingExpires(s)
		var pending bool
		s.options.Compress = func() bool { return pending }
		c := s.open(t)
		for _, next := range row.steps {
			s.steady += next.seconds * time.Second
			pending = next.pending
			diskAt(next.used)(s)
			c.MeasureDisks()
		}
		asks := c.WantedBegin() > 0
		if row.waits && s.refusal != nil && !strings.Contains(s.refusal.Error(), "being compressed") {
			t.Errorf("%s: the refusal is %q", situation, s.refusal)
		}
		c.Clean(t.Context())
		if kept := s.Min() == 0; kept != row.waits || asks == row.waits {
			t.Errorf("%s: the first file is kept: %t, and a replica would ask for its removal: %t", situation, kept, asks)
		}
	}
}

func TestExpiryAndSizeLimitDoNotWaitForCompression(t *testing.T) {
	t.Parallel()
	for files, change := range map[int64]condition{2: deleteHour, 3: sizeLimit} {
		s := newFakeStore(t)
		change(s)
		diskAt(87)(s)
		s.options.Compress = func() bool { return true }
		s.open(t).Clean(t.Context())
		if got := s.Min() / fileBytes; got != files {
			t.Errorf("%d files are removed, want %d", got, files)
		}
	}
}

// A copy that finds compression behind must not go on because of a measurement from before its last append.
func TestOlderMeasurementDoesNotReplaceANewerOne(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newFakeStore(t)
		var stale atomic.Bool
		s.options.Compress = func() bool {
			if !stale.Swap(false) {
				return true
			}
			time.Sleep(time.Second)
			return false
		}
		s.otherBytes = 200
		c := s.open(t)
		stale.Store(true)
		go c.MeasureDisks()
		synctest.Wait()
		c.MeasureDisks()
		time.Sleep(2 * time.Second)
		if !c.CompressionIsBehind() {
			t.Error("the older measurement counts")
		}
	})
}
