// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package audit

import (
	"os"
	"path/filepath"
	"slices"
	"testing"
)

// After a flipped bit, each entry is either right or reported as damaged.
func TestFlippedBitIsReported(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	l := open(t, dir)
	for _, action := range []string{"a", "b", "c"} {
		l.Add(Entry{Time: begin, User: "admin", Action: action})
	}
	l.Flush()
	path := filepath.Join(dir, File)
	intact, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	for at := range intact {
		flipped := slices.Clone(intact)
		flipped[at] ^= 1 << (at % 8)
		if err := os.WriteFile(path, flipped, 0o600); err != nil {
			t.Fatal(err)
		}
		entries, _, err := l.Answer(Query{Limit: 10})
		right := slices.DeleteFunc(slices.Clone(entries), func(e Entry) bool { return e.Action == ActionDamaged })
		if err != nil || (len(right) != 3 && len(right) == len(entries)) {
			t.Fatalf("byte %d: the loss of an entry is not reported: %+v, %v", at, entries, err)
		}
		for _, e := range right {
			if !e.Time.Equal(begin) || e.User != "admin" || !slices.Contains([]string{"a", "b", "c"}, e.Action) {
				t.Fatalf("byte %d: a wrong entry is returned: %+v", at, e)
			}
		}
	}
}
