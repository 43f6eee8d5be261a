// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package purge

import (
	"cmp"
	"maps"
	"testing"

	"github.com/goddard-mq/goddard/internal/broker/state/statemap"
	"github.com/goddard-mq/goddard/internal/store"
)

func FuzzDecode(f *testing.F) {
	layout := statemap.Object[store.Purge]()
	f.Add(layout.Encode(statemap.Change[store.Purge]{"orders": {Position: 7, KeptFrom: map[int32]int64{0: 2, 3: 1}}, "deleted": nil}))
	f.Add([]byte(`{"orders":null}`))
	f.Fuzz(func(t *testing.T, content []byte) {
		purges, err := layout.Decode(content)
		if err != nil {
			return
		}
		for _, purge := range purges {
			got, err := layout.Decode(layout.Encode(statemap.Change[store.Purge]{"topic": purge}))
			none := new(store.Purge)
			if err != nil || len(got) != 1 || !samePurge(*cmp.Or(got["topic"], none), *cmp.Or(purge, none)) {
				t.Errorf("%v was decoded as %v: %v", purge, got, err)
			}
		}
	})
}

func samePurge(a, b store.Purge) bool {
	return a.Position == b.Position && maps.Equal(a.KeptFrom, b.KeptFrom) && maps.Equal(a.Trimmed, b.Trimmed)
}

func TestPurgesAndTrimsCombine(t *testing.T) {
	t.Parallel()
	type byQueue = map[int32]int64
	trim := store.Purge{Trimmed: byQueue{1: 500}, KeptFrom: byQueue{1: 5}}
	early := store.Purge{Position: 200, KeptFrom: byQueue{0: 2, 1: 1}}
	late := store.Purge{Position: 900, KeptFrom: byQueue{0: 9, 1: 8}}
	for name, tt := range map[string]struct{ other, want store.Purge }{
		"nothing":          {want: trim},
		"an earlier purge": {early, store.Purge{Position: 200, Trimmed: byQueue{1: 500}, KeptFrom: byQueue{0: 2, 1: 5}}},
		"a later purge":    {late, late},
		"an earlier trim":  {store.Purge{Trimmed: byQueue{1: 300}, KeptFrom: byQueue{1: 3}}, trim},
	} {
		for _, got := range []store.Purge{combine(trim, tt.other), combine(tt.other, trim)} {
			if !samePurge(got, tt.want) {
				t.Errorf("a trim and %s: %+v, want %+v", name, got, tt.want)
			}
		}
	}
}
