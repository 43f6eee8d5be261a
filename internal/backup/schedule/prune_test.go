// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package schedule

import (
	"encoding/json"
	"slices"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/backup"
	"github.com/goddard-mq/goddard/internal/disk/archive"
	"github.com/goddard-mq/goddard/internal/environ"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

func TestBackupsOfOtherClustersAreNotPruned(t *testing.T) {
	t.Parallel()
	check := func(err error) {
		if t.Helper(); err != nil {
			t.Fatal(err)
		}
	}
	a, err := environ.Env{}.Archive("file://" + t.TempDir())
	check(err)
	check(a.Create(t.Context()))
	var m *backup.Manifest
	for i, cluster := range []string{"other", "own", "other", "own"} {
		m = &backup.Manifest{Began: time.Unix(int64(i), 0), Groups: []backup.Group{{Name: "g", FileBytes: 4096, Origin: protocol.BackupOrigin{Cluster: cluster}}}}
		content, err := json.Marshal(m)
		check(err)
		var b archive.Builder
		b.Reset(archive.Manifest)
		b.Add(content)
		_, err = a.Put(t.Context(), "backups/"+m.ID()+"-", &b)
		check(err)
	}
	s := new(Scheduler)
	s.cfg.Archive, s.cfg.Keep = a, 1
	check(s.prune(t.Context(), m.Identity()))
	list, err := backup.List(t.Context(), a)
	check(err)
	var left []int64
	for _, l := range list {
		left = append(left, l.Manifest.Began.Unix())
	}
	if want := []int64{0, 2, 3}; !slices.Equal(left, want) {
		t.Errorf("the backups %v are left, want %v", left, want)
	}
}
