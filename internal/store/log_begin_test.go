// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package store

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/disk/faultfs"
)

func TestReplicaTellsLostFirstFilesFromRemovedOnes(t *testing.T) {
	t.Parallel()
	master, cfg, disk := open(t, small(t.TempDir())), small(t.TempDir()), faultfs.NewDisk()
	for master.LogEnd() < 4*cfg.LogFileBytes {
		put(t, master, msg("T", 0, strings.Repeat("x", 8000)))
	}
	if err := errors.Join(master.Sync(), master.log.RemoveFirst()); err != nil {
		t.Fatal(err)
	}
	var s *Store
	restart := func(after string, err error, wantDamage bool) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
		disk = disk.AfterKill()
		s = open(t, cfg, on(disk), func(d *Deps) { d.Replicated = true })
		if _, damaged := s.Damage(); damaged != wantDamage {
			t.Fatalf("after %s: damaged is %t", after, damaged)
		}
	}
	restart("the creation", nil, false)
	data, err := master.ReadLog(nil, master.log.Min(), 20_000)
	if err == nil {
		_, err = s.Copier().AppendReplicated(master.log.Min(), data)
	}
	restart("a copy that begins late", errors.Join(err, s.Sync()), false)
	replicate(t, master, s, 1<<20)
	restart("the whole copy", s.Sync(), false)
	s.Confirm(s.LogEnd())
	for s.Readable() < s.LogEnd() {
		time.Sleep(time.Millisecond)
	}
	restart("retention", retentionLog{s.log, s.deps.Logger, s.checkpoints}.RemoveFirst(), false)
	restart("a loss", disk.Remove(s.log.Files().Path(s.log.Min())), true)
	restart("a further checkpoint", s.checkpoints.checkpoint(false), true)
}
