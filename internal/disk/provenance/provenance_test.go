// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package provenance

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/goddard-mq/goddard/internal/disk/vfs"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func open(t *testing.T, root string) Record {
	t.Helper()
	r, err := Open(vfs.OS, root)
	must(t, err)
	return r
}

func TestCopiesOwnNothingOfEachOther(t *testing.T) {
	t.Parallel()
	dirs := []string{t.TempDir(), t.TempDir(), t.TempDir()}
	records := []Record{open(t, dirs[0])}
	for i, dir := range dirs[1:] {
		must(t, os.CopyFS(dir, os.DirFS(dirs[i])))
		records = append(records, open(t, dir))
	}
	for i, dir := range dirs {
		for j, other := range records {
			if r := open(t, dir); r.Owns(other.Token) != (i == j) || (r.Mark("id") == other.Mark("id")) != (i == j) {
				t.Errorf("store %d is %+v, and store %d is %+v", i, r, j, other)
			}
		}
	}
	must(t, DeclareOriginal(vfs.OS, dirs[2]))
	original := open(t, dirs[2])
	must(t, DeclareCopy(vfs.OS, dirs[2]))
	snapshot := open(t, dirs[2])
	for _, r := range records {
		if !original.Owns(r.Token) || snapshot.Owns(r.Token) {
			t.Errorf("token %q: the original is %+v, and its snapshot is %+v", r.Token, original, snapshot)
		}
	}
}

func TestRenamingAndDamage(t *testing.T) {
	t.Parallel()
	old := t.TempDir()
	open(t, old)
	root := old + "-renamed"
	must(t, os.Rename(old, root))
	damage := func(suffix string) { must(t, os.WriteFile(filepath.Join(root, FileName+suffix), []byte("{x"), 0o600)) }
	for _, suffix := range []string{"", ".bak"} {
		damage(suffix)
		if open(t, root).IsCopy() {
			t.Errorf("the store is a copy after damage to %s", FileName+suffix)
		}
	}
	damage("")
	damage(".bak")
	if !open(t, root).IsCopy() {
		t.Error("a store without an intact record is an original")
	}
}
