// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package metadata

import (
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// A copy that has missed deletions which the table has forgotten loses these entries, too.
func TestCopyOfTableThatForgetsDeletions(t *testing.T) {
	t.Parallel()
	var table Table
	apply := func(ops ...Op) {
		if err := table.Apply(&Change{Ops: ops}); err != nil {
			t.Fatal(err)
		}
	}
	apply(Put(users, "ann", 1), Put(users, "bob", 1))
	s := InMemory()
	s.apply(new(table.Since(0)))
	w := s.Watch(users)
	w.Take()
	apply(Delete(users, "ann"))
	for i := range maxDeletions / 1000 {
		var ops []Op
		for j := range 1000 {
			ops = append(ops, Delete(Topics, fmt.Sprint(i, "-", j)))
		}
		apply(ops...)
	}
	s.apply(new(table.Since(s.Position().Revision)))
	if got := text(w.Take()); got != "ann= bob=1" || text(s.List(users)) != "bob=1" || table.deletions != maxDeletions/2 {
		t.Errorf("the watcher got %s, the copy has %s, the table %d deletions", got, text(s.List(users)), table.deletions)
	}
}

func TestFullTableAcceptsDeletions(t *testing.T) {
	t.Parallel()
	var table Table
	var err error
	for i := 0; err == nil; i++ {
		err = table.Apply(&Change{Ops: []Op{Put(users, fmt.Sprint(i), strings.Repeat("x", MaxValue-2))}})
	}
	if encoded, _ := json.Marshal(&table); !errors.Is(err, ErrInvalid) || len(encoded) > MaxTable {
		t.Fatalf("got %v with %d bytes", err, len(encoded))
	}
	if err := table.Apply(&Change{Ops: []Op{Delete(users, "0")}}); err != nil {
		t.Error(err)
	}
}

func FuzzTable(f *testing.F) {
	f.Add(`{"revision":2,"entries":[{"kind":"user","key":"a","value":{"x":1},"revision":1}]}`, `{"ops":[{"kind":"user","key":"a","delete":true,"if":1}],"time":5}`)
	f.Fuzz(func(t *testing.T, snapshot, change string) {
		var table, restored Table
		var c Change
		if json.Unmarshal([]byte(snapshot), &table) != nil || json.Unmarshal([]byte(change), &c) != nil {
			return
		}
		_ = table.Apply(&c)
		encoded, err := json.Marshal(&table)
		if err == nil {
			err = json.Unmarshal(encoded, &restored)
		}
		if again, _ := json.Marshal(&restored); err != nil || !cmp.Equal(encoded, again) {
			t.Errorf("%s is restored as %s: %v", encoded, again, err)
		}
	})
}

func TestImportReplacesOnlyOlderEntriesOfTheSameTable(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		origin  Origin
		changed bool // since the first import
		want    string
	}{
		"newer copy":           {Origin{"a", 6}, false, "ann=2"},
		"same revision":        {Origin{"a", 5}, false, "ann=1"},
		"older copy":           {Origin{"a", 4}, false, "ann=1"},
		"another cluster":      {Origin{"b", 6}, false, "ann=1"},
		"changed in the table": {Origin{"a", 6}, true, "ann=3"},
	} {
		var table Table
		err := table.Apply(&Change{Imports: []Entry{{Kind: users, Key: "ann", Value: []byte("1"), Origin: Origin{"a", 5}}}})
		if tt.changed {
			err = errors.Join(err, table.Apply(&Change{Ops: []Op{Put(users, "ann", 3)}}))
		}
		err = errors.Join(err, table.Apply(&Change{Imports: []Entry{{Kind: users, Key: "ann", Value: []byte("2"), Origin: tt.origin}}}))
		if got := text(table.Since(0).Entries); err != nil || got != tt.want {
			t.Errorf("%s: got %s, %v; want %s", name, got, err, tt.want)
		}
	}
}
