// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package summary

import (
	"bytes"
	"errors"
	"math"
	"reflect"
	"slices"
	"testing"
)

var (
	records = []byte("first record, second record")
	items   = []Item{
		{PhysicalOffset: 500, Size: 14, StoreTimestamp: 1 << 41, FieldChecksum: math.MaxUint32, TagsCode: -7},
		{PhysicalOffset: 514, Size: 6, Hashes: []int32{0, math.MaxInt32}},
		{PhysicalOffset: 520, Size: 7, Hashes: []int32{5, 0}, HasTags: true},
	}
)

func build(offset int64, items []Item, records []byte) Summary {
	var b Builder
	for i := range items {
		b.Add(&items[i])
	}
	return b.Finish(offset, records)
}

func itemsOf(s Summary) (all []Item) {
	var it Item
	s.Each(&it, func() {
		all = append(all, it)
		all[len(all)-1].Hashes = append([]int32(nil), it.Hashes...)
	})
	return all
}

func TestRoundTrip(t *testing.T) {
	t.Parallel()
	s, err := Parse(append(build(500, items, records), "the next one"...))
	if err != nil {
		t.Fatal(err)
	}
	if got := itemsOf(s); s.Begin() != 500 || s.End() != 527 || !s.Matches(records) || !reflect.DeepEqual(got, items) {
		t.Errorf("from %d to %d, matches %v: %+v", s.Begin(), s.End(), s.Matches(records), got)
	}
}

func TestEachFlippedBitIsFound(t *testing.T) {
	t.Parallel()
	good := build(500, items, records)
	for bit := range 8 * (len(good) + len(records)) {
		b := slices.Concat(good, records)
		b[bit/8] ^= 1 << (bit % 8)
		if s, err := Parse(b[:len(good)]); err == nil && s.Matches(b[len(good):]) {
			t.Errorf("bit %d was not noticed", bit)
		}
	}
}

func FuzzParse(f *testing.F) {
	good := build(500, items, records)
	f.Add([]byte(good))
	f.Add([]byte(good[:len(good)-1]))
	f.Add([]byte(build(math.MaxInt64-1, items, records)))
	f.Fuzz(func(t *testing.T, b []byte) {
		s, err := Parse(b)
		if err != nil {
			if !errors.Is(err, ErrInvalid) {
				t.Fatal(err)
			}
			return
		}
		at := s.Begin()
		for _, it := range itemsOf(s) {
			negative := slices.ContainsFunc(it.Hashes, func(hash int32) bool { return hash < 0 })
			if at < 0 || it.PhysicalOffset != at || it.Size <= 0 || negative || (it.HasTags && len(it.Hashes) == 0) {
				t.Fatalf("accepted %+v at %d", it, at)
			}
			at += int64(it.Size)
		}
		if at != s.End() || at <= s.Begin() || !bytes.HasPrefix(b, s) {
			t.Fatalf("the items end at %d, the summary lies from %d to %d", at, s.Begin(), s.End())
		}
	})
}

func TestRecent(t *testing.T) {
	t.Parallel()
	const size, count = 27, 20_000
	at := func(n int64) Summary { return build(n*size, items, records) }
	var r Recent
	for n := range int64(count) {
		r.Add(at(n))
	}
	if all := r.Append(nil, 0, math.MaxInt64); len(all) > MaxBytes || !bytes.HasSuffix(all, at(count-1)) || r.From(0).Begin() == 0 {
		t.Errorf("%d bytes are kept, from offset %d on", len(all), r.From(0).Begin())
	}
	if got := r.Append(nil, (count-4)*size+1, (count-1)*size); !bytes.Equal(got, slices.Concat(at(count-3), at(count-2))) {
		t.Errorf("a range with the starts of two summaries has %d bytes", len(got))
	}
	r.Cut((count-1)*size - 1)
	if s := r.From((count - 2) * size); s != nil {
		t.Errorf("the summary up to %d has survived a cut", s.End())
	}
	replaced := build((count-4)*size+1, items, records)
	r.Add(replaced)
	if got := r.Append(nil, (count-4)*size, math.MaxInt64); !bytes.Equal(got, replaced) {
		t.Errorf("%d bytes overlap with a new summary of %d", len(got), len(replaced))
	}
}
