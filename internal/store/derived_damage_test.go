// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package store

import (
	"bytes"
	"context"
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/goddard-mq/goddard/internal/disk/faultfs"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/wire/message"
)

func orPanic[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

// copyOf returns another disk with the same files below /store.
func copyOf(disk *faultfs.Disk) *faultfs.Disk {
	copied := faultfs.NewDisk()
	for dirs := []string{"/store"}; len(dirs) > 0; dirs = dirs[1:] {
		orPanic(0, copied.MkdirAll(dirs[0]))
		for _, e := range orPanic(disk.ReadDir(dirs[0])) {
			path := filepath.Join(dirs[0], e.Name())
			if e.IsDir() {
				dirs = append(dirs, path)
			} else {
				orPanic(0, vfs.WriteFile(copied, path, must(vfs.ReadFile(disk, path))))
			}
		}
	}
	return copied
}

// tally is a CheckProgress that only counts.
type tally struct{ repaired, unrepaired int }

func (*tally) Checked(context.Context, int64) error { return nil }
func (c *tally) Repaired()                          { c.repaired++ }
func (c *tally) Unrepaired()                        { c.unrepaired++ }

// scrubDerived checks the consume queues and the key index.
func scrubDerived(t *testing.T, s *Store) (c tally) {
	t.Helper()
	if err := s.DerivedChecker().CheckQueues(t.Context(), &c); err != nil {
		t.Fatal(err)
	}
	if err := s.DerivedChecker().CheckIndex(t.Context(), &c); err != nil {
		t.Fatal(err)
	}
	return c
}

// oneTag is a filter that looks only at the queue and its ext units.
type oneTag string

func (f oneTag) MatchTags(code int64) bool { return code == message.TagsCode([]byte(f)) }
func (oneTag) MatchProperties([]byte) bool { return true }
func (oneTag) NeedsProperties() bool       { return false }
func (f oneTag) MatchExt(_ int64, ext *ExtUnit) bool {
	return bytes.Equal(ext.Bits, []byte{byte(len(f)), 0xEE})
}

// variety describes a store with every kind of queue. The first file of its log has expired, and with it all messages of
// the topics Old and BOld. A checkpoint covers all but the last messages.
type variety struct {
	cfg            Config
	stopped, alive *faultfs.Disk // are the disk after a clean stop, and after a kill
	keys           int
	want           string // is the result of view
}

func (v *variety) open(t *testing.T, disk *faultfs.Disk) *Store {
	t.Helper()
	return open(t, v.cfg, on(disk), batchTopics, withBits)
}

func newVariety(t *testing.T, change func(*Config)) *variety {
	v := &variety{cfg: lit(small("/store")), stopped: faultfs.NewDisk()}
	v.cfg.QueueFileBytes = 300 * 20
	v.cfg.BatchFileBytes = 300 * 46
	v.cfg.Index.Slots, v.cfg.Index.Entries = 1500, 600
	v.cfg.Files.TailBytes = 64 << 10
	change(&v.cfg)
	s := v.open(t, v.stopped)
	put(t, s, msg("Old", 0, "a"), msg("Old", 0, "b"), inner("BOld", 0, "a", "b"), inner("BOld", 0, "c", "d"))
	send := func(count int) {
		for range count {
			tag := []string{"a", "bb"}[v.keys%2]
			m := msg("T", 0, "body", message.PropTags, tag, message.PropKeys, fmt.Sprintf("k%d all", v.keys))
			m.Properties = message.AppendProperty(m.Properties, message.PropMultiDispatch, "%LMQ%x")
			put(t, s, m)
			if v.keys%10 == 0 {
				put(t, s, inner("B", 0, "x", "y", "z"), msg(scheduleTopic, 0, "later", message.PropDelay, "1"))
			}
			v.keys++
		}
	}
	send(620)
	if err := s.index.catchUp(); err != nil {
		t.Fatal(err)
	}
	for _, err := range []error{s.index.checkpoint(nil), s.checkpoints.checkpoint(false), s.log.RemoveFirst()} {
		if err != nil {
			t.Fatal(err)
		}
	}
	send(20)
	if err := s.checkpoints.saveAll(); err != nil {
		t.Fatal(err)
	}
	v.want = v.view(t, s)
	s.checkpoints.mu.Lock() // No file changes during the copy.
	s.index.syncing.Lock()
	v.alive = copyOf(v.stopped)
	s.index.syncing.Unlock()
	s.checkpoints.mu.Unlock()
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	return v
}

// view returns a text with everything that clients can learn from the queues and the key index.
func (v *variety) view(t *testing.T, s *Store) string {
	var b strings.Builder
	for _, topic := range []string{"T", "%LMQ%x", "B", "Old", "BOld", scheduleTopic} {
		low, end := s.QueueRange(topic, 0)
		fmt.Fprintln(&b, topic, "range", low, end, s.NextOffset(topic, 0), s.OffsetByTime(topic, 0, 0, false))
		for _, filter := range []Filter{oneTag("a"), oneTag("bb"), nil} {
			for offset := low; offset < end; {
				records, res := s.Read(nil, &ReadRequest{Topic: topic, Offset: offset, MaxCount: 32, Filter: filter})
				if res.Next <= offset {
					fmt.Fprintln(&b, topic, "is stuck:", res)
					break
				}
				for _, r := range orPanic(message.DecodeAll(records)) {
					fmt.Fprintln(&b, topic, filter, r.PhysicalOffset)
				}
				offset = res.Next
			}
		}
		for _, e := range s.Entries(topic, 0, low, 1000) {
			fmt.Fprintln(&b, topic, e)
		}
	}
	for key := range v.keys {
		res, err := s.Query(t.Context(), "T", fmt.Sprint("k", key), 2, 0, math.MaxInt64)
		fmt.Fprintln(&b, "key", key, res.Count, err)
	}
	res, err := s.Query(t.Context(), "T", "all", 64, 0, math.MaxInt64)
	fmt.Fprintln(&b, "all", res.Count, err)
	return b.String()
}

// check reports the first line in which the view of a store differs from the right one.
func (v *variety) check(t *testing.T, s *Store, after string) {
	t.Helper()
	got, want := strings.Split(v.view(t, s), "\n"), strings.Split(v.want, "\n")
	for i := range min(len(got), len(want)) {
		if got[i] != want[i] {
			t.Errorf("after %s: %q, want %q", after, got[i], want[i])
			return
		}
	}
}

// flipBelow inverts a bit in the used part of a file below a directory of the store. Half of the flips hit the last bytes.
func flipBelow(t *testing.T, disk *faultfs.Disk, dir string, rng *rand.Rand) (what string) {
	t.Helper()
	path := filepath.Join("/store", dir)
	for entries, _ := disk.ReadDir(path); len(entries) > 0; entries, _ = disk.ReadDir(path) {
		path = filepath.Join(path, entries[rng.IntN(len(entries))].Name())
	}
	content := bytes.TrimRight(must(vfs.ReadFile(disk, path)), "\x00")
	if len(content) == 0 {
		return flipBelow(t, disk, dir, rng)
	}
	at, bit := rng.IntN(len(content)), rng.IntN(8)
	if rng.IntN(2) == 0 {
		at = max(len(content)-1-rng.IntN(46), 0)
	}
	f := orPanic(disk.Open(path, os.O_RDWR))
	defer f.Close()
	orPanic(f.WriteAt([]byte{content[at] ^ 1<<bit}, int64(at)))
	return fmt.Sprintf("a flip of bit %d of byte %d in %s", bit, at, path)
}

// flipInDerivedFiles checks that a flipped bit changes nothing that a client sees, and that scrubbing removes it.
func flipInDerivedFiles(t *testing.T, flips uint64) {
	for _, tt := range []struct {
		dir    string
		change func(*Config)
	}{
		{"consumequeue", func(*Config) {}},
		{"batchconsumequeue", func(*Config) {}},
		{"consumequeue_ext", func(c *Config) { c.Ext = ExtConfig{Enable: true, FileBytes: 10_000} }},
		{PackedDir, func(c *Config) { c.QueueIndex = QueuePacked }},
		{"index", func(*Config) {}},
		{"queuechecksums", func(*Config) {}},
		{"indexchecksums", func(*Config) {}},
	} {
		t.Run(tt.dir, func(t *testing.T) {
			t.Parallel()
			v := newVariety(t, tt.change)
			for seed := range flips {
				rng := rand.New(rand.NewPCG(seed, 1))
				disk := copyOf(v.stopped)
				var s *Store
				var what string
				switch seed % 4 {
				case 0:
					what = flipBelow(t, disk, tt.dir, rng) + " after a stop"
					s = v.open(t, disk)
				case 1:
					disk = copyOf(v.alive)
					what = flipBelow(t, disk, tt.dir, rng) + " after a kill"
					s = v.open(t, disk)
				case 2:
					s = v.open(t, disk)
					what = flipBelow(t, disk, tt.dir, rng) + " in a running store"
					dropCachedBlocks(s)
				default:
					s = v.open(t, disk)
					what = flipBelow(t, disk, tt.dir, rng) + " and scrubbing"
					scrubDerived(t, s)
					if again := scrubDerived(t, s); again != (tally{}) {
						t.Errorf("after %s, the next pass finds %+v", what, again)
					}
				}
				if tt.dir == PackedDir && seed%4 < 2 {
					// The queues were rebuilt from the log, which no longer shows where the expired queues end.
					// The broker restores that from its own record.
					if err := s.Copier().Continue("Old", 0, 2); err != nil {
						t.Fatal(err)
					}
				}
				v.check(t, s, what)
				if c := scrubDerived(t, s); c.unrepaired > 0 || s.Info().Damaged > 0 {
					t.Errorf("after %s: %+v, and %d messages were skipped", what, c, s.Info().Damaged)
				}
				s.Close()
			}
		})
	}
}

func TestFlippedBitInDerivedFiles(t *testing.T) {
	t.Parallel()
	flipInDerivedFiles(t, 12)
}

// Release 1.0 and Java brokers keep no checksums. Scrubbing compares their queues with the log before it adds some.
func TestScrubbingAddsChecksumsToQueues(t *testing.T) {
	t.Parallel()
	v := newVariety(t, func(*Config) {})
	c := cold{disk: v.stopped, cfg: v.cfg}
	for _, dir := range []string{v.cfg.queueChecksumDir(), v.cfg.indexChecksumDir()} {
		if err := c.disk.RemoveAll(dir); err != nil {
			t.Fatal(err)
		}
	}
	const file, tagsCode = "consumequeue/T/0/00000000000000006000", 250*20 + 19
	c.flip(t, file, tagsCode, 0)
	s := v.open(t, c.disk)
	if got := scrubDerived(t, s); got != (tally{repaired: 1}) {
		t.Errorf("the first pass finds %+v", got)
	}
	s = v.open(t, c.disk.AfterKill())
	c.disk = s.deps.FS.(*faultfs.Disk)
	c.flip(t, file, tagsCode, 0)
	dropCachedBlocks(s)
	v.check(t, s, "a flip that only the new checksum shows")
	if repairs := s.Info().Repairs; repairs != 1 {
		t.Errorf("%d repairs", repairs)
	}
}

// The disk cannot read the queues, and does not take the repair either. Clients get the rebuilt entries from memory.
func TestUnreadableQueueFiles(t *testing.T) {
	t.Parallel()
	v := newVariety(t, func(*Config) {})
	v.stopped.FailReads(func(op faultfs.Op) error {
		if op.Kind == faultfs.OpRead && strings.Contains(op.Path, "consumequeue/") {
			return syscall.EIO
		}
		return nil
	})
	s := v.open(t, v.stopped)
	v.check(t, s, "read errors")
	if c := scrubDerived(t, s); c.unrepaired == 0 {
		t.Errorf("scrubbing finds %+v", c)
	}
	v.stopped.FailReads(nil)
	if c := scrubDerived(t, s); c.unrepaired > 0 {
		t.Errorf("with a working disk, scrubbing finds %+v", c)
	}
}

// Entries are repaired in place, so that queries need not wait until all later files are built again.
func TestIndexIsRepairedInPlace(t *testing.T) {
	t.Parallel()
	v := newVariety(t, func(*Config) {})
	c := cold{disk: v.stopped, cfg: v.cfg}
	s := v.open(t, c.disk)
	names := func() (list []string) {
		for _, file := range orPanic(c.disk.ReadDir(v.cfg.indexDir())) {
			list = append(list, file.Name())
		}
		return list
	}
	before := names()
	const slots, entries = 40, 40 + 1500*4
	for _, name := range before {
		for _, at := range []int64{5, slots + 4001, entries + 21, entries + 100*20 + 19, entries + 550*20} {
			c.flip(t, "index/"+name, at, 1)
			scrubDerived(t, s)
		}
	}
	v.check(t, s, "repairs")
	if after := names(); fmt.Sprint(after) != fmt.Sprint(before) || s.Info().Repairs < 12 {
		t.Errorf("the files %v have become %v in %d repairs", before, after, s.Info().Repairs)
	}
}
