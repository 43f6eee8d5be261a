// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package store

import (
	"errors"
	"fmt"
	"math"
	"strings"
	"testing"

	"github.com/goddard-mq/goddard/internal/disk/faultfs"
	"github.com/goddard-mq/goddard/internal/wire/message"
)

// A deleted topic does not come back, however the store stops; one created again begins at offset 0 and keeps its own
// messages only.
func TestDeletedTopic(t *testing.T) {
	t.Parallel()
	stops := map[string]func(t *testing.T, s *Store, d *faultfs.Disk) *faultfs.Disk{
		"closed": func(t *testing.T, s *Store, d *faultfs.Disk) *faultfs.Disk {
			if err := s.Close(); err != nil {
				t.Fatal(err)
			}
			return d
		},
		"killed": func(t *testing.T, s *Store, d *faultfs.Disk) *faultfs.Disk { defer s.Close(); return d.AfterKill() },
		"power cut": func(t *testing.T, s *Store, d *faultfs.Disk) *faultfs.Disk {
			defer s.Close()
			return d.AfterPowerCut(7)
		},
		"killed, and its queues removed": func(t *testing.T, s *Store, d *faultfs.Disk) *faultfs.Disk {
			defer s.Close()
			d = d.AfterKill()
			d.RemoveAll("/store/consumequeue")
			return d
		},
	}
	for name, stop := range stops {
		for _, anew := range []bool{false, true} {
			t.Run(fmt.Sprintf("%s, anew=%v", name, anew), func(t *testing.T) {
				cfg := small("/store")
				disk := faultfs.NewDisk()
				since := int64(0) // where the log ended when T was created; no record is behind noTopic
				const noTopic = math.MaxInt64
				exists := func(d *Deps) {
					owner(d).Exists = func(topic string, at int64) bool { return topic != "T" || at >= since }
				}
				s := open(t, cfg, on(disk), exists)
				for i := range 20 {
					put(t, s, msg("T", int32(i%2), "old"), msg("other", 0, "kept"))
				}
				since = noTopic
				if err := s.Deleter().DeleteTopic("T"); err != nil {
					t.Fatal(err)
				}
				if o := newOutcome(); true {
					s.Append(msg("T", 0, "late"), o)
					if a := o.wait(t); !errors.Is(a.Err, ErrNoTopic) || a.Status != ServiceNotAvailable {
						t.Errorf("an append to the deleted topic: %v, %v", a.Status, a.Err)
					}
				}
				if low, end := s.QueueRange("T", 0); low != 0 || end != 0 {
					t.Errorf("after the deletion: %d..%d", low, end)
				}
				if anew {
					since = s.LogEnd()
					if a := put(t, s, msg("T", 0, "new"))[0]; a.QueueOffset != 0 {
						t.Errorf("made anew it begins at %d", a.QueueOffset)
					}
				}
				disk = stop(t, s, disk)
				s = open(t, cfg, on(disk), exists)
				want := 0
				if anew {
					want = 1
				}
				if got := readAll(t, s, "T", 0, 0); len(got) != want || want > 0 && string(got[0].Body) != "new" {
					t.Errorf("after a restart it has %d messages", len(got))
				}
				if low, end := s.QueueRange("T", 1); end != 0 {
					t.Errorf("after a restart queue 1 is %d..%d", low, end)
				}
				if got := readAll(t, s, "other", 0, 0); len(got) != 20 {
					t.Errorf("the other topic has %d messages", len(got))
				}
			})
		}
	}
}

func TestCleanUnused(t *testing.T) {
	t.Parallel()
	s := open(t, small(t.TempDir()))
	put(t, s, msg("keep", 0, "x"), msg("drop", 0, "x"), msg("drop", 1, "x"))
	if err := s.Deleter().CleanUnused(func(topic string) bool { return topic == "keep" }); err != nil {
		t.Fatal(err)
	}
	if got := s.Queues(); len(got) != 1 || got[0] != (QueueName{"keep", 0}) {
		t.Errorf("queues %v", got)
	}
}

// Files of queues that are gone are closed: they would take file descriptors, and their space on the disk, until the end.
func TestDeletedTopicsLeaveNoOpenFiles(t *testing.T) {
	t.Parallel()
	cfg := extended(small("/store"))
	disk := faultfs.NewDisk()
	s := open(t, cfg, on(disk), withBits)
	put(t, s, msg("stays", 0, "x"))
	if err := s.checkpoints.checkpoint(false); err != nil {
		t.Fatal(err)
	}
	before := disk.OpenFiles()
	for i := range 20 {
		topic := fmt.Sprint("T", i)
		for queue := range int32(4) {
			put(t, s, msg(topic, queue, "x"))
		}
		if err := s.checkpoints.checkpoint(false); err != nil { // brings the queues into their files
			t.Fatal(err)
		}
		if disk.OpenFiles() < before+8 {
			t.Fatalf("only %d files are open", disk.OpenFiles())
		}
		if i%2 == 0 {
			if err := s.Deleter().DeleteTopic(topic); err != nil {
				t.Fatal(err)
			}
		} else if err := s.Deleter().CleanUnused(func(name string) bool { return name != topic }); err != nil {
			t.Fatal(err)
		}
	}
	if got := disk.OpenFiles(); got > before {
		t.Errorf("%d files are open, were %d before the topics", got, before)
	}
}

// Deleting a topic while it is sent to loses no answer: each message is stored, in the old topic or the new one, or
// refused.
func TestDeleteTopicUnderLoad(t *testing.T) {
	t.Parallel()
	flushTypes(t, func(t *testing.T, flush FlushDiskType) {
		cfg := small(t.TempDir())
		cfg.Flush = flush
		s := open(t, cfg)
		done := make(chan []*outcome)
		go func() {
			var all []*outcome
			for range 500 {
				o := newOutcome()
				all = append(all, o)
				s.Append(msg("T", 0, "x"), o)
				s.Commit()
			}
			done <- all
		}()
		for range 10 {
			if err := s.Deleter().DeleteTopic("T"); err != nil {
				t.Error(err)
			}
		}
		for i, o := range <-done {
			if a := o.wait(t); a.Status != OK && a.Status != ServiceNotAvailable {
				t.Errorf("message %d: %v, %v", i, a.Status, a.Err)
			}
		}
		put(t, s, msg("T", 0, "last"))
		got := readAll(t, s, "T", 0, 0)
		for i, r := range got {
			if r.QueueOffset != int64(i) {
				t.Errorf("message %d is %d", i, r.QueueOffset)
			}
		}
		if string(got[len(got)-1].Body) != "last" {
			t.Error("the last message is not the last")
		}
	})
}

// Records of half and rolled back messages take no place in a queue.
func TestTransactionRecords(t *testing.T) {
	t.Parallel()
	cfg := small(t.TempDir())
	s := open(t, cfg)
	kinds := []int32{0, message.TransactionPrepared, message.TransactionCommit, message.TransactionRollback, 0}
	for i, kind := range kinds {
		m := msg("T", 0, fmt.Sprint(i), message.PropKeys, "k")
		m.SysFlag = kind
		put(t, s, m)
	}
	check := func(s *Store) {
		t.Helper()
		var got []string
		for _, r := range readAll(t, s, "T", 0, 0) {
			got = append(got, string(r.Body))
		}
		if strings.Join(got, "") != "024" {
			t.Errorf("queue has %v", got)
		}
		if res, _ := s.Query(t.Context(), "T", "k", 32, 0, 1<<62); bodies(t, res.Records) != "0 1 2 4" {
			t.Errorf("by key %q: prepared ones are found, rolled back ones are not", bodies(t, res.Records))
		}
	}
	check(s)
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	check(open(t, cfg))
}
