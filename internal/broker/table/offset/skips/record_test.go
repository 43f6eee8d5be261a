// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package skips

import (
	"encoding/json"
	"fmt"
	"testing"
)

func master() *Record {
	r := new(Record)
	r.Lead(100, false, func() bool { return true })
	return r
}

// fate returns what a record says about the message at an offset of queue 0.
func fate(r *Record, key string, offset, physicalOffset int64) Cause {
	switch s, complete := r.Over(key, 0, offset, physicalOffset); {
	case s != nil:
		return s.Cause
	case complete:
		return "consumed"
	}
	return Unknown
}

func TestDroppedSkipsAreNotRuledOut(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct{ keys, each int64 }{
		"many skips in a queue": {1, 3 * maxPerQueue},
		"many groups":           {20_000, 1},
	} {
		r := master()
		count := row.keys * row.each
		place := func(n int64) (string, int64) { return fmt.Sprint("t@g", n%row.keys), n / row.keys * 2 }
		for n := range count {
			key, offset := place(n)
			r.Add(key, Skip{Cause: Reset, From: offset, To: offset + 1, At: 1 << 41, LogEnd: 101 + n})
		}
		for n := range count {
			key, offset := place(n)
			got := fate(r, key, offset, 100+n)
			if got == "consumed" || (n == 0 && got != Unknown) || (n >= count-maxPerQueue+1 && got != Reset) {
				t.Fatalf("%s: skip %d is %s", name, n, got)
			}
		}
		if got := fate(r, "t@g0", 1000, 101+count); got != "consumed" {
			t.Errorf("%s: a later message is %s", name, got)
		}
		encoded, err := json.Marshal(r.All())
		if err != nil || len(encoded) > maxBytes || len(r.byKey["t@g0"]) > maxPerQueue {
			t.Errorf("%s: %d bytes, %v", name, len(encoded), err)
		}
	}
}

func TestWhatANewMasterKnows(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct {
		olderMaster, lacksChanges bool
		want                      string
	}{
		"a complete copy":              {want: "unknown consumed reset consumed"},
		"a copy that may lack changes": {lacksChanges: true, want: "unknown unknown reset consumed"},
		"an earlier release has led":   {olderMaster: true, want: "unknown unknown unknown consumed"},
	} {
		old, r := master(), new(Record)
		r.Apply(old.All(), true)
		old.Add("t@g", Skip{Cause: Reset, From: 2, To: 3, LogEnd: 200})
		r.Apply(old.Take(Log), false)
		if row.olderMaster {
			r.Apply(nil, false)
		}
		r.Lead(300, row.lacksChanges, func() bool { return true })
		got := fmt.Sprintf("%s %s %s %s", fate(r, "t@g", 0, 99), fate(r, "t@g", 1, 100), fate(r, "t@g", 2, 150), fate(r, "t@g", 3, 300))
		if got != row.want {
			t.Errorf("%s: got %s, want %s", name, got, row.want)
		}
	}
}
