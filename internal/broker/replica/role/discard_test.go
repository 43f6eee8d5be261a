// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package role

import (
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/store"
)

func TestDiscardKeepsWhatIsNotTheBrokers(t *testing.T) {
	t.Parallel()
	root := t.TempDir()
	kept := []string{"broker.conf", "commitlog.replaced-20260101-000000/0", "truncated/3/0"}
	for _, name := range append([]string{"commitlog/0", "consumequeue/t/0/0", "config/replica.json", "config/topics.json", "brokerIdentity", "brokerIdentity.bak", "lock",
		"checksums/0", "queuechecksums/0", "indexchecksums/0", "duplicates/brokerIdentity", "olderPeers", "olderPeers.6"}, kept...) {
		path := filepath.Join(root, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, nil, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	for range 2 { // the second time as after a crash
		if err := Discard(vfs.OS, &store.Config{Root: root}); err != nil {
			t.Fatal(err)
		}
	}
	var got []string
	err := fs.WalkDir(os.DirFS(root), ".", func(path string, e fs.DirEntry, err error) error {
		if err == nil && !e.IsDir() {
			got = append(got, path)
		}
		return err
	})
	if err != nil || !slices.Equal(got, kept) {
		t.Errorf("these files remain: %v, %v", got, err)
	}
}
