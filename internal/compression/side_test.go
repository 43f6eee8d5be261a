// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package compression

import "testing"

func TestSidesAgree(t *testing.T) {
	t.Parallel()
	for _, row := range []struct {
		a, b Side
		want bool
	}{
		{Side{Auto, "a"}, Side{Auto, "b"}, true},
		{Side{Auto, "a"}, Side{Auto, "a"}, false},
		{Side{Auto, "a"}, Side{Auto, ""}, false},
		{Side{Auto, ""}, Side{Auto, ""}, false},
		{Side{On, ""}, Side{Auto, ""}, true},
		{Side{On, "a"}, Side{Off, "b"}, false},
		{Side{Auto, "a"}, Side{Off, "b"}, false},
		{Side{On, "a"}, Side{}, false},
		{Side{On, "a"}, Side{"other", "b"}, false},
	} {
		if row.a.Toward(row.b) != row.want || row.b.Toward(row.a) != row.want {
			t.Errorf("%v and %v: want %t", row.a, row.b, row.want)
		}
	}
}

func TestGaugePausesWhileLittleIsSaved(t *testing.T) {
	t.Parallel()
	const frame, frames = 64 << 10, 4000
	var g Gauge
	tried := func(percentSaved int) (n int) {
		for range frames {
			if g.Try(frame) {
				g.Record(frame, frame-frame*percentSaved/100)
				n++
			}
		}
		return n
	}
	if n := tried(11); n != frames {
		t.Errorf("%d frames were compressed while that saves 11 %%", n)
	}
	if n := tried(9); n > frames/40 {
		t.Errorf("%d frames were compressed while that saves 9 %%", n)
	}
	if n := tried(50); n < frames-maxPauseBytes/frame {
		t.Errorf("only %d frames were compressed after the content has changed", n)
	}
}
