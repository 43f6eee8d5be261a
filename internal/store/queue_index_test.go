// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package store

import (
	"bytes"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/goddard-mq/goddard/internal/disk/faultfs"
)

var queueIndexes = []string{QueueFiles, QueuePacked}

// A conversion keeps the range of each queue, also if the log has none of its messages any more, and wherever the power fails.
func TestConvertQueueIndex(t *testing.T) {
	t.Parallel()
	for i, from := range queueIndexes {
		cfg, before := crashConfig(SyncFlush), faultfs.NewDisk()
		cfg.QueueIndex, cfg.QueueFileBytes = from, 150*20
		s := open(t, cfg, on(before))
		put(t, s, msg("Idle", 3, "expired"))
		for n := range 800 {
			put(t, s, msg("Busy", 0, strconv.Itoa(n)))
		}
		if err := s.checkpoints.checkpoint(false); err != nil {
			t.Fatal(err)
		}
		for range 2 {
			if err := s.log.RemoveFirst(); err != nil {
				t.Fatal(err)
			}
		}
		if err := s.CleanExpired(); err != nil || s.queueTable.get("Busy", 0).Start() == 0 {
			t.Fatalf("%s: expired units are not removed: %v", from, err)
		}
		describe := func(s *Store) string {
			_, idleEnd := s.QueueRange("Idle", 3)
			low, end := s.QueueRange("Busy", 0)
			return fmt.Sprint(idleEnd, low, end, len(readAll(t, s, "Busy", 0, low)))
		}
		want := describe(s)
		if err := s.Close(); err != nil {
			t.Fatal(err)
		}
		for cut, done := 1, false; !done; cut++ {
			disk := before.AfterPowerCut(0)
			disk.CutPowerAt(disk.Ops() + cut)
			cfg.QueueIndex = queueIndexes[1-i]
			var warnings bytes.Buffer
			if s, err := tryOpen(t, cfg, on(disk), func(d *Deps) { d.Logger = slog.New(slog.NewTextHandler(&warnings, nil)) }); err == nil {
				done = s.Close() == nil
			}
			if strings.Contains(warnings.String(), "rebuilding them") {
				t.Fatalf("from %s: the conversion reads the whole log:\n%s", from, &warnings)
			}
			cfg.QueueIndex = queueIndexes[cut%2] // the operator may also go back
			disk = disk.AfterPowerCut(uint64(cut))
			s := open(t, cfg, on(disk))
			left, _ := disk.ReadDir([]string{cfg.packedDir(), cfg.queueDir()}[cut%2])
			if got := describe(s); got != want || len(left) > 0 {
				t.Fatalf("from %s, cut %d: queues %s, want %s; left of the other index: %v", from, cut, got, want, left)
			}
			s.Close()
		}
	}
}

func TestDamagedPackedIndexIsRebuilt(t *testing.T) {
	t.Parallel()
	for name, damage := range map[string]func(path string) error{
		"lost":      os.Remove,
		"truncated": func(path string) error { return os.Truncate(path, 100) },
	} {
		cfg := lit(small(t.TempDir()))
		cfg.QueueIndex = QueuePacked
		s := open(t, cfg)
		for n := range 100 {
			put(t, s, light(strconv.Itoa(n), "%LMQ%"+strconv.Itoa(n)))
		}
		s.Close()
		files, _ := filepath.Glob(filepath.Join(cfg.Root, "*queue", "[0%]*"))
		if len(files) != 1 {
			t.Fatalf("the queues have the files %q, want one", files)
		}
		if err := damage(files[0]); err != nil {
			t.Fatal(err)
		}
		if got := lightBodies(t, open(t, cfg), "%LMQ%77"); fmt.Sprint(got) != "[77]" {
			t.Errorf("%s: the queue has %v", name, got)
		}
	}
}
