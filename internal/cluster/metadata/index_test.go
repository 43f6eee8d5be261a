// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package metadata

import (
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"
)

func TestIndexFindsWhatAScanFinds(t *testing.T) {
	t.Parallel()
	var table Table
	random := rand.New(rand.NewPCG(1, 1))
	for i := range 1000 {
		op := Put(Topics, fmt.Sprint(random.IntN(30)), i)
		if random.IntN(4) == 0 {
			op = Delete(op.Kind, op.Key)
		}
		if err := table.Apply(&Change{Ops: []Op{op}}); err != nil {
			t.Fatal(err)
		}
		if i == 500 { // as after a snapshot
			table.update(new(table.Since(0)))
		}
		since := max(table.revision-random.Int64N(50), 1)
		got, want := table.Since(since).Entries, table.collect(func(e *Entry) bool { return e.Revision > since })
		slices.SortFunc(got, compareEntries)
		slices.SortFunc(want, compareEntries)
		if !reflect.DeepEqual(got, want) || len(table.index.history) > 70 {
			t.Fatalf("since %d: %v, want %v; history of %d", since, got, want, len(table.index.history))
		}
	}
}
