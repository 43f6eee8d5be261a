// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package vfs_test

import (
	"path/filepath"
	"slices"
	"testing"

	"github.com/goddard-mq/goddard/internal/disk/faultfs"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestCreateDir(t *testing.T) {
	t.Parallel()
	d := faultfs.NewDisk()
	must(t, d.MkdirAll("/data"))
	var synced []string
	d.Trace(func(op faultfs.Op) {
		if op.Kind == faultfs.OpSyncDir {
			synced = append(synced, op.Path)
		}
	})
	for _, c := range []struct {
		situation string
		want      []string // directories synced
	}{
		{"two missing directories", []string{"/data", "/data/a"}},
		{"an existing directory, whose name may not be durable", []string{"/data/a"}},
	} {
		synced = nil
		must(t, vfs.CreateDir(d, "/data/a/b"))
		if !slices.Equal(synced, c.want) {
			t.Errorf("%s: synced %v, want %v", c.situation, synced, c.want)
		}
	}
	must(t, vfs.WriteFile(d, "/data/file", []byte("x")))
	if vfs.CreateDir(d, "/data/file/c") == nil || vfs.CreateDir(d, "/data/file") == nil {
		t.Error("a directory in place of a file")
	}
}

func TestReplaceFile(t *testing.T) {
	t.Parallel()
	for _, fsys := range []vfs.FS{vfs.OS, faultfs.NewDisk()} {
		dir := t.TempDir()
		must(t, vfs.CreateDir(fsys, dir))
		name := filepath.Join(dir, "f")
		for _, content := range []string{"a long first text", "short", ""} {
			must(t, vfs.ReplaceFile(fsys, name, []byte(content)))
			if got, err := vfs.ReadFile(fsys, name); err != nil || string(got) != content {
				t.Errorf("read %q, %v; want %q", got, err, content)
			}
		}
	}
}

// After a power cut at any operation, a replaced file has the old or the new content.
func TestPowerCutInReplaceFile(t *testing.T) {
	t.Parallel()
	for cut := 1; ; cut++ {
		d := faultfs.NewDisk()
		must(t, vfs.CreateDir(d, "/data"))
		must(t, vfs.ReplaceFile(d, "/data/f", []byte("old")))
		d.CutPowerAt(d.Ops() + cut)
		err := vfs.ReplaceFile(d, "/data/f", []byte("new"))
		for seed := range uint64(20) {
			got, readErr := vfs.ReadFile(d.AfterPowerCut(seed), "/data/f")
			if readErr != nil || string(got) != "new" && (err == nil || string(got) != "old") {
				t.Errorf("power cut at operation %d: read %q, %v", cut, got, readErr)
			}
		}
		if err == nil {
			return
		}
	}
}
