// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package metadata

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

const users Kind = "user"

func open(t *testing.T, dir string) *Store {
	t.Helper()
	s, err := Open(Options{Dir: dir})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = s.Close() })
	return s
}

func change(t *testing.T, s *Store, ops ...Op) int64 {
	t.Helper()
	revision, err := s.Change(t.Context(), ops...)
	if err != nil {
		t.Fatal(err)
	}
	return revision
}

// text returns entries as KEY=VALUE, and deletions as KEY=.
func text(entries []Entry) string {
	var parts []string
	for _, e := range entries {
		parts = append(parts, e.Key+"="+string(e.Value))
	}
	return strings.Join(parts, " ")
}

func TestRefusedChangeChangesNothing(t *testing.T) {
	t.Parallel()
	s := InMemory()
	first := change(t, s, Put(users, "a", 1), Delete(users, "gone"))
	for name, tt := range map[string]struct {
		op   Op
		want error
	}{
		"exists":         {Put(users, "a", 2).If(0), ErrConflict},
		"other revision": {Delete(users, "a").If(first + 1), ErrConflict},
		"missing":        {Put(users, "c", 2).If(first), ErrConflict},
		"no key":         {Put(users, "", 2), ErrInvalid},
		"not UTF-8":      {Put(users, "\xff", 2), ErrInvalid},
		"large":          {Put(users, "c", strings.Repeat("x", MaxValue)), ErrInvalid},
		"twice":          {Delete(users, "b"), ErrInvalid},
		"not JSON":       {Put(users, "c", func() {}), ErrInvalid},
	} {
		if _, err := s.Change(t.Context(), Put(users, "b", 1), tt.op); !errors.Is(err, tt.want) {
			t.Errorf("%s: got %v, want %v", name, err, tt.want)
		}
	}
	if got := text(s.Dump()); got != "a=1 gone=" {
		t.Errorf("the table has %s", got)
	}
	change(t, s, Put(users, "a", 2).If(first), Put(users, "gone", 3).If(0))
	if e, _ := s.Get(users, "gone"); e.DeletedAt == 0 || text(s.List(users)) != "a=2 gone=3" {
		t.Errorf("the table has %+v", s.Dump())
	}
}

func TestStoreSurvivesRestartInPrivateFiles(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "metadata")
	s := open(t, dir)
	if _, err := os.Stat(dir); err == nil {
		t.Error("the directory exists before the first change")
	}
	for i := range 2 * maxJournal / MaxValue * 2 { // the file is written several times
		change(t, s, Put(users, fmt.Sprint(i%5), strings.Repeat("x", MaxValue/2)+fmt.Sprint(i)), Delete(users, fmt.Sprint((i+1)%5)))
	}
	if _, err := Open(Options{Dir: dir}); err == nil || !strings.Contains(err.Error(), "in use") {
		t.Errorf("second Open: %v", err)
	}
	want := s.Dump()
	for _, step := range []string{"restart", "table.json is damaged"} {
		if err := s.Close(); err != nil {
			t.Fatal(err)
		}
		if step != "restart" {
			if err := os.WriteFile(filepath.Join(dir, "table.json"), []byte("{"), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		if s = open(t, dir); !cmp.Equal(want, s.Dump()) {
			t.Errorf("%s: the table has changed", step)
		}
	}
	files, _ := filepath.Glob(filepath.Join(dir, "table*"))
	for _, path := range append(files, dir) {
		if info, err := os.Stat(path); err != nil || info.Mode().Perm()&0o077 != 0 && runtime.GOOS != "windows" {
			t.Errorf("others can read %s (%v)", path, err)
		}
	}
}

func TestWatcherGetsLastChangeOfEachEntry(t *testing.T) {
	t.Parallel()
	s := InMemory()
	change(t, s, Put(users, "a", 1), Put(Topics, "t", 1))
	w := s.Watch(users)
	defer w.Close()
	if <-w.C; text(w.Take()) != "a=1" {
		t.Error("the first Take does not have the table")
	}
	change(t, s, Put(users, "b", 1))
	change(t, s, Put(users, "b", 2), Delete(users, "a"), Put(Topics, "t", 2))
	<-w.C
	if got := text(w.Take()); got != "a= b=2" {
		t.Errorf("got %s", got)
	}
}
