// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package store

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/disk/faultfs"
	"github.com/goddard-mq/goddard/internal/store/summary"
	"github.com/goddard-mq/goddard/internal/testcluster/testrun"
	"github.com/goddard-mq/goddard/internal/wire/message"
)

// summarizing opens a master that summarizes its records.
func summarizing(t testing.TB, cfg Config, change ...func(*Deps)) *Store {
	s := open(t, cfg, change...)
	s.AppendSummaries(nil, 0, 0)
	return s
}

func allSummaries(s *Store) []byte { return s.AppendSummaries(nil, 0, math.MaxInt64) }

// anyMessage returns a message of a random kind, with random keys and tags.
func anyMessage(random *rand.Rand) *Message {
	pick := func(values ...string) string { return values[random.IntN(len(values))] }
	var properties []string
	for range random.IntN(5) { // A name may occur twice, and a value may be empty.
		name := pick(message.PropTags, message.PropKeys, message.PropUniqueKey, "other")
		properties = append(properties, name, pick("", " ", "a", "a b  c", "标签😀", "\xff", fmt.Sprint(random.Uint64())))
	}
	m := msg(pick("T", "T", "U"), random.Int32N(2), strings.Repeat("b", random.IntN(3000)), properties...)
	switch random.IntN(10) {
	case 0:
		m.Topic = scheduleTopic
		m.Properties = message.AppendProperty(m.Properties, message.PropDelay, pick("0", "1", "2"))
	case 1:
		m.SysFlag = []int32{message.TransactionPrepared, message.TransactionCommit, message.TransactionRollback}[random.IntN(3)]
	case 2:
		m.Properties = message.AppendProperty(m.Properties, message.PropMultiDispatch, pick("%LMQ%x", "%LMQ%x,%LMQ%y"))
	case 3:
		m = inner("B", 0, numbered(0, 1+random.IntN(3))...)
	case 4:
		m.Batch = true
		m.Body = nil
		for range 1 + random.IntN(3) {
			own := message.AppendProperty(nil, pick(message.PropTags, message.PropKeys), pick("x", "y z"))
			m.Body = message.AppendBatchItem(m.Body, message.BatchItem{Body: []byte("item"), Properties: own})
		}
	}
	return m
}

// anySettings returns a store's configuration and dependencies, with random values of all that affects derived files.
func anySettings(t *testing.T, random *rand.Rand) (Config, func(*Deps)) {
	cfg := small(t.TempDir())
	cfg.Flush = AsyncFlush
	cfg.Index.Enable = random.IntN(5) > 0
	cfg.Index.Tags = random.IntN(2) > 0
	cfg.Ext.Enable = random.IntN(2) > 0
	cfg.Ext.FileBytes = 64 << 10
	cfg.BatchFileBytes = 100 * 46
	cfg.LMQ.Enable = true
	cfg.LMQ.Dispatch = random.IntN(2) > 0
	cfg.Recovery.AppendSeal = random.IntN(2) > 0
	delay := time.Duration(1+random.IntN(1000)) * time.Second
	return cfg, func(d *Deps) {
		batchTopics(d)
		d.DelayOf = func(level int) time.Duration { return time.Duration(level) * delay }
	}
}

// derivedFiles closes a store, and returns the content of its log and of the files that it has derived from the log.
func derivedFiles(t *testing.T, s *Store) map[string][]byte {
	t.Helper()
	cfg := s.config()
	errs := []error{s.Close()}
	files := map[string][]byte{}
	for _, dir := range []string{cfg.LogDirs()[0], cfg.queueDir(), cfg.batchQueueDir(), cfg.extDir(), cfg.checksumDir(), cfg.indexDir()} {
		n := 0
		errs = append(errs, filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
			if errors.Is(err, fs.ErrNotExist) || (err == nil && entry.IsDir()) {
				return nil
			}
			name := strings.TrimPrefix(path, cfg.Root)
			if n++; dir == cfg.indexDir() { // These files are named after the time of their creation.
				name = fmt.Sprint("index file ", n)
			}
			if err == nil {
				files[name], err = os.ReadFile(path)
			}
			return err
		}))
	}
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
	return files
}

// A follower's files are the same with and without summaries, whatever the settings, and wherever the frames end.
func TestSummariesChangeNoFile(t *testing.T) {
	t.Parallel()
	for seed := range uint64(testrun.Size(8, 300)) {
		random := rand.New(rand.NewPCG(seed, 1))
		cfg, deps := anySettings(t, random)
		cfg.Index.Enable = true
		master := summarizing(t, cfg, deps)
		for master.LogEnd() < 3*cfg.LogFileBytes {
			messages := make([]*Message, 1+random.IntN(8))
			for i := range messages {
				messages[i] = anyMessage(random)
			}
			put(t, master, messages...)
		}
		log := logOf(t, master)
		cfg, deps = anySettings(t, random)
		deriving := open(t, cfg, deps)
		if n, err := deriving.Copier().AppendReplicated(0, log); err != nil || n != len(log) {
			t.Fatalf("seed %d: %d of %d bytes appended: %v", seed, n, len(log), err)
		}
		cfg.Root = t.TempDir()
		follower := open(t, cfg, deps)
		for sent := int64(0); sent < master.LogEnd(); {
			from := sent
			sent = min(sent+1+random.Int64N(40_000), master.LogEnd())
			at := follower.LogEnd()
			if _, err := follower.Copier().AppendSummarized(at, log[at:sent], master.AppendSummaries(nil, from, sent)); err != nil {
				t.Fatalf("seed %d: %v", seed, err)
			}
		}
		if got, all := len(allSummaries(follower)), len(allSummaries(master)); got == 0 || got > all {
			t.Errorf("seed %d: the follower has used %d of %d bytes of summaries", seed, got, all)
		}
		got, want := derivedFiles(t, follower), derivedFiles(t, deriving)
		for name := range want {
			if !bytes.Equal(got[name], want[name]) {
				t.Errorf("seed %d: %s differs", seed, name)
			}
		}
		if len(got) != len(want) {
			t.Errorf("seed %d: %d files, want %d", seed, len(got), len(want))
		}
	}
}

// A summary also reveals damage to the header and the properties, which a record's own checksum does not cover.
func TestDamageOnTheWayIsNotCopied(t *testing.T) {
	t.Parallel()
	master := summarizing(t, small("/store"), on(faultfs.NewDisk()))
	put(t, master, msg("T", 0, "body", message.PropKeys, "key"))
	follower := open(t, small("/store"), on(faultfs.NewDisk()))
	log, summaries := logOf(t, master), allSummaries(master)
	for i := range len(log) + len(summaries) {
		b := slices.Concat(log, summaries)
		if i >= len(log)+4 && i < len(log)+12 {
			continue // With another physical offset, the summary describes other records, and is not used.
		}
		b[i] ^= 1
		if n, err := follower.Copier().AppendSummarized(0, b[:len(log)], b[len(log):]); err == nil || n > 0 {
			t.Fatalf("byte %d is damaged, and %d bytes were appended: %v", i, n, err)
		}
	}
	if _, err := follower.Copier().AppendSummarized(0, log, summaries); err != nil {
		t.Fatal(err)
	}
	compare(t, master, follower)
}

// The keys of records that a follower has removed, or could not write, must not be indexed for those that replace them.
func TestSummariesOfRemovedRecords(t *testing.T) {
	t.Parallel()
	for _, situation := range []string{"cut", "refused"} {
		old := summarizing(t, small("/store"), on(faultfs.NewDisk()))
		put(t, old, msg("T", 0, "body", message.PropKeys, "old"))
		master := open(t, small("/store"), on(faultfs.NewDisk()))
		put(t, master, msg("T", 0, "body", message.PropKeys, "new"))
		follower := open(t, small("/store"), on(faultfs.NewDisk()), func(d *Deps) { d.Replicated = true })
		summaries := allSummaries(old)
		if situation == "refused" {
			summaries = append(summaries, "no summary"...)
		}
		if _, err := follower.Copier().AppendSummarized(0, logOf(t, old), summaries); (err == nil) != (situation == "cut") {
			t.Fatalf("%s: %v", situation, err)
		}
		if situation == "cut" {
			if err := follower.Copier().Cut(0); err != nil {
				t.Fatal(err)
			}
		}
		replicate(t, master, follower, 1<<20)
		follower.Confirm(follower.LogEnd())
		if r, err := follower.Query(t.Context(), "T", "new", 64, 0, 1<<62); err != nil || r.Count != 1 {
			t.Errorf("%s: %d messages have the new key: %v", situation, r.Count, err)
		}
	}
}

// A summary with a right checksum and any content neither stops a follower, nor changes its log.
func FuzzAppendSummarized(f *testing.F) {
	master := summarizing(f, small(f.TempDir()))
	put(f, master, msg("T", 0, "one", message.PropKeys, "k", message.PropTags, "t"), msg("T", 1, "two"))
	log := logOf(f, master)
	f.Add(allSummaries(master))
	f.Fuzz(func(t *testing.T, encoded []byte) {
		if s, err := summary.Parse(encoded); err == nil && s.End() <= int64(len(log)) {
			var b summary.Builder
			var it summary.Item
			s.Each(&it, func() { b.Add(&it) })
			encoded = append(b.Finish(s.Begin(), log[s.Begin():s.End()]), encoded[len(s):]...)
		}
		s := open(t, small("/store"), on(faultfs.NewDisk()))
		n, err := s.Copier().AppendSummarized(0, log, encoded)
		if !bytes.Equal(logOf(t, s), log[:n]) || (err == nil && n < len(log)) {
			t.Fatalf("%d of %d bytes appended, the log ends at %d: %v", n, len(log), s.LogEnd(), err)
		}
		if err := s.Close(); err != nil {
			t.Fatal(err)
		}
	})
}

// A body can be damaged in the master's memory before its summary is built.
func TestSummaryDoesNotHideDamagedBody(t *testing.T) {
	t.Parallel()
	master := summarizing(t, small("/store"), on(faultfs.NewDisk()))
	put(t, master, msg("T", 0, "the body"))
	log := logOf(t, master)
	log[bytes.Index(log, []byte("the body"))] ^= 1
	var builder summary.Builder
	builder.Add(&summary.Item{Size: int32(len(log))})
	follower := open(t, small("/store"), on(faultfs.NewDisk()))
	if n, err := follower.Copier().AppendSummarized(0, log, builder.Finish(0, log)); err == nil || n > 0 {
		t.Errorf("%d bytes were appended: %v", n, err)
	}
}
