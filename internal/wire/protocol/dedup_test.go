// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package protocol

import (
	"slices"
	"testing"
	"time"
)

func TestDedupOf(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		window, by string
		want       Dedup
	}{
		{"10m", "", Dedup{Window: 10 * time.Minute}},
		{"168h", "key", Dedup{Window: MaxDedupWindow, ByKey: true}},
		{"7d", "id", Dedup{Window: MaxDedupWindow}},
		{"8d", "id", Dedup{}},
		{"0", "key", Dedup{}},
		{"999ms", "id", Dedup{}},
		{"169h", "id", Dedup{}},
		{"-1m", "id", Dedup{}},
		{"600", "id", Dedup{}},
	} {
		if got := DedupOf(map[string]string{AttrDedupWindow: c.window, AttrDedupBy: c.by}); got != c.want {
			t.Errorf("%q by %q: got %+v, want %+v", c.window, c.by, got, c.want)
		}
	}
}

func FuzzSentPlaces(f *testing.F) {
	f.Add("0:1,2:3:a%2Cb%3A,4:5:")
	f.Add("0:")
	f.Fuzz(func(t *testing.T, text string) {
		places, err := ParseSentPlaces(text)
		if err != nil {
			return
		}
		var list []byte
		for _, p := range places {
			list = AppendSentPlace(list, p)
		}
		if again, err := ParseSentPlaces(string(list)); err != nil || !slices.Equal(again, places) {
			t.Errorf("%q became %q: %v, %v", text, list, again, err)
		}
	})
}
