// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package faultfs

import (
	"errors"
	"path/filepath"
	"testing"

	"github.com/goddard-mq/goddard/internal/disk/vfs"
)

func TestRenamedDirectoryHasOneNameAfterPowerCut(t *testing.T) {
	t.Parallel()
	from, to := filepath.FromSlash("/data/log"), filepath.FromSlash("/data/log.old")
	for seed := range uint64(8) {
		d, synced := NewDisk(), seed == 0
		err := errors.Join(vfs.CreateDir(d, from), vfs.ReplaceFile(d, filepath.Join(from, "a"), []byte("x")), d.Rename(from, to))
		if synced {
			err = errors.Join(err, d.SyncDir(filepath.Dir(to)))
		}
		if err != nil {
			t.Fatal(err)
		}
		d = d.AfterPowerCut(seed)
		old, _ := vfs.ReadFile(d, filepath.Join(from, "a"))
		renamed, _ := vfs.ReadFile(d, filepath.Join(to, "a"))
		if string(old)+string(renamed) != "x" || synced && len(renamed) == 0 {
			t.Errorf("seed %d: %q under the old name, %q under the new one", seed, old, renamed)
		}
	}
}
