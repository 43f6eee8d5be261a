// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package store

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/goddard-mq/goddard/internal/disk/faultfs"
	"github.com/goddard-mq/goddard/internal/disk/segment"
	"github.com/goddard-mq/goddard/internal/store/consumequeue"
	"github.com/goddard-mq/goddard/internal/wire/message"
)

// batchTopics selects batch queues for the topics whose names begin with B.
func batchTopics(d *Deps) {
	owner(d).Batch = func(topic string) (bool, bool) { return strings.HasPrefix(topic, "B"), true }
}

// inner is a batch that becomes one record.
func inner(topic string, queue int32, bodies ...string) *Message {
	m := msg(topic, queue, "", message.PropUniqueKey, "K")
	for _, body := range bodies {
		m.Body = message.AppendBatchItem(m.Body, message.BatchItem{Body: []byte(body)})
	}
	m.Batch, m.InnerBatch = true, true
	return m
}

// numbered are n bodies that are all different, from number from on.
func numbered(from, n int) (bodies []string) {
	for i := range n {
		bodies = append(bodies, fmt.Sprint("body ", from+i))
	}
	return bodies
}

// unwrapped returns the messages of a queue, inner batches taken apart, and checks that each is at its offset.
func unwrapped(t testing.TB, s *Store, topic string, queue int32, from int64) (all []string) {
	t.Helper()
	for _, r := range readAll(t, s, topic, queue, from) {
		if r.SysFlag&message.FlagInnerBatch == 0 {
			all = append(all, string(r.Body))
			from++
			continue
		}
		base := from
		if err := message.EachBatchItem(r.Body, func(it message.BatchItem) error {
			all = append(all, string(it.Body))
			from++
			return nil
		}); err != nil {
			t.Error(err)
		}
		p := message.ParseProperties(r.Properties)
		if r.QueueOffset != base || p[message.PropInnerBase] != fmt.Sprint(base) || p[message.PropInnerNum] != fmt.Sprint(from-base) || r.SysFlag != innerFlags {
			t.Errorf("at %d: offset %d flags %#x properties %v", base, r.QueueOffset, r.SysFlag, p)
		}
	}
	return all
}

func TestInnerBatchIsRefused(t *testing.T) {
	t.Parallel()
	s := open(t, small(t.TempDir()), batchTopics)
	delayed, flagged, lone := inner("B", 0, "x"), msg("B", 0, "x"), msg("B", 0, "x")
	delayed.Properties = message.AppendProperty(delayed.Properties, message.PropDelay, "3")
	flagged.SysFlag = message.FlagInnerBatch
	lone.InnerBatch = true
	prepared := inner("B", 0, "x")
	prepared.SysFlag = message.TransactionPrepared
	torn := inner("B", 0, "x")
	torn.Body = torn.Body[:len(torn.Body)-1]
	tests := []struct {
		situation string
		m         *Message
	}{
		{"a topic of simple queues", inner("T", 0, "x")},
		{"no messages", inner("B", 0)},
		{"more messages than the unit can tell", inner("B", 0, make([]string, maxInner+1)...)},
		{"a delay", delayed},
		{"a transaction", prepared},
		{"the flag on a single message", flagged},
		{"a single message", lone},
		{"a body that is no batch", torn},
	}
	for _, tt := range tests {
		t.Run(tt.situation, func(t *testing.T) {
			o := newOutcome()
			s.Append(tt.m, o)
			if a := o.wait(t); a.Status != MessageIllegal || a.Err == nil {
				t.Errorf("%v: %v", a.Status, a.Err)
			}
		})
	}
	if _, end := s.QueueRange("B", 0); end != 0 {
		t.Errorf("%d messages were stored", end)
	}
}

// The queues of a store have another type than the settings of their topics require. They are built again from the log.
func TestQueueTypeDiffersFromSettings(t *testing.T) {
	t.Parallel()
	cfg := small(t.TempDir())
	s := open(t, cfg, batchTopics)
	put(t, s, inner("B", 0, "a", "b"), msg("B", 1, "c"), msg("T", 0, "x"), msg("T", 0, "y"))
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	for _, batch := range []bool{true, false, true} {
		s := open(t, cfg, func(d *Deps) { owner(d).Batch = func(string) (bool, bool) { return batch, true } })
		if got := unwrapped(t, s, "T", 0, 0); !slices.Equal(got, []string{"x", "y"}) {
			t.Errorf("batch queues %v: topic T has %q", batch, got)
		}
		if got := unwrapped(t, s, "B", 1, 0); !slices.Equal(got, []string{"c"}) {
			t.Errorf("batch queues %v: topic B has %q", batch, got)
		}
		if other := s.OtherTypes(); len(other) > 0 {
			t.Errorf("batch queues %v: %v have the other type", batch, other)
		}
		if err := s.Close(); err != nil {
			t.Fatal(err)
		}
	}
	s = open(t, cfg) // settings that know nothing of them
	if got := unwrapped(t, s, "B", 0, 0); !slices.Equal(got, []string{"a", "b"}) {
		t.Errorf("%q", got)
	}
	put(t, s, inner("B", 1, "d", "e"))
}

func TestBatchQueueEntriesAndRetention(t *testing.T) {
	t.Parallel()
	cfg := small(t.TempDir())
	cfg.BatchFileBytes = 10 * consumequeue.BatchUnitSize
	s := open(t, cfg, batchTopics)
	body := strings.Repeat("x", 2000)
	for range 60 {
		put(t, s, inner("B", 0, body, body, body))
	}
	if e := s.Entries("B", 0, 4, 3); len(e) != 3 || e[0].Base != 3 || e[2].Base != 9 || e[2].Count != 3 {
		t.Errorf("entries from 4 on: %+v", e)
	}
	if err := s.log.RemoveFirst(); err != nil {
		t.Fatal(err)
	}
	if err := s.log.RemoveFirst(); err != nil {
		t.Fatal(err)
	}
	low, end := s.QueueRange("B", 0)
	if err := s.CleanExpired(); err != nil {
		t.Fatal(err)
	}
	check := func(s *Store) {
		t.Helper()
		if l, e := s.QueueRange("B", 0); l != low || e != end || low == 0 || low%3 != 0 || end != 180 {
			t.Errorf("range %d..%d, before %d..%d", l, e, low, end)
		}
		if got := unwrapped(t, s, "B", 0, low); len(got) != int(end-low) {
			t.Errorf("%d messages from %d to %d", len(got), low, end)
		}
		if _, res := s.Read(nil, &ReadRequest{Topic: "B", Offset: low - 1, MaxCount: 32}); res.Status != OffsetTooSmall || res.Next != low {
			t.Errorf("read below: %v, next %d", res.Status, res.Next)
		}
	}
	check(s)
	if files := s.queueTable.get("B", 0).Files(); files > 5 {
		t.Errorf("%d files", files)
	}
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	s = open(t, cfg, batchTopics)
	check(s)
}

// A queue whose files are lost is put again from the log.
func TestBatchQueueIsRebuilt(t *testing.T) {
	t.Parallel()
	cfg := small("/store")
	disk := faultfs.NewDisk()
	s := open(t, cfg, batchTopics, on(disk))
	put(t, s, inner("B", 0, "a", "b", "c"), msg("B", 0, "d"), inner("B", 0, "e", "f"))
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	if err := disk.RemoveAll(cfg.batchQueueDir()); err != nil {
		t.Fatal(err)
	}
	s = open(t, cfg, batchTopics, on(disk))
	if got := unwrapped(t, s, "B", 0, 0); !slices.Equal(got, []string{"a", "b", "c", "d", "e", "f"}) {
		t.Errorf("%q", got)
	}
}

// With many connections at once each inner batch has an INNER_BASE that is its place, though its digits are made before.
func TestInnerBatchesAtOnce(t *testing.T) {
	t.Parallel()
	s := open(t, small(t.TempDir()), batchTopics)
	const senders, each = 8, 40
	done := make(chan []*outcome)
	for range senders {
		go func() {
			var outcomes []*outcome
			for i := range each {
				o := newOutcome()
				s.Append(inner("B", 0, numbered(i, 1+i%5)...), o)
				outcomes = append(outcomes, o)
			}
			s.Commit()
			done <- outcomes
		}()
	}
	for range senders {
		for _, o := range <-done {
			if a := o.wait(t); a.Status != OK {
				t.Fatal(a.Err)
			}
		}
	}
	if got := unwrapped(t, s, "B", 0, 0); len(got) != senders*each*3 {
		t.Errorf("%d messages", len(got))
	}
}

// Where damage took a batch the queue goes on behind it, at the offsets that the messages had.
func TestBatchQueueWithDamage(t *testing.T) {
	t.Parallel()
	cfg := small(t.TempDir())
	s := open(t, cfg, batchTopics)
	put(t, s, inner("B", 0, "a", "b", "c"))
	lost := put(t, s, inner("B", 0, "d", "e", "f"))[0].PhysicalOffset
	put(t, s, inner("B", 0, "g", "h"), msg("B", 0, "i"))
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	f, err := os.OpenFile(filepath.Join(cfg.Root, "commitlog", segment.Name(0)), os.O_RDWR, 0)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := f.WriteAt([]byte("damage"), lost+95); err != nil {
		t.Fatal(err)
	}
	f.Close()
	if err := os.RemoveAll(cfg.batchQueueDir()); err != nil {
		t.Fatal(err)
	}
	for range 2 { // put again from the log, then loaded
		s = open(t, cfg, batchTopics)
		if low, end := s.QueueRange("B", 0); low != 0 || end != 9 {
			t.Errorf("range %d..%d", low, end)
		}
		for from, next := range map[int64]int64{0: 9, 3: 9, 5: 9, 7: 9, 8: 9} {
			b, res := s.Read(nil, &ReadRequest{Topic: "B", Offset: from, MaxCount: 32})
			records, err := message.DecodeAll(b)
			if err != nil || res.Status != Found || res.Next != next || records[len(records)-1].QueueOffset != 8 {
				t.Errorf("read at %d: %+v, %d records, %v", from, res, len(records), err)
			}
		}
		if a := put(t, s, msg("T", 0, "x"))[0]; a.Status != OK {
			t.Error(a.Err)
		}
		if err := s.Close(); err != nil {
			t.Fatal(err)
		}
	}
}

// The first topic with batch queues is deleted before any of them was saved, while many other queues have to be synced.
func TestDeleteBatchTopicThatWasNotSaved(t *testing.T) {
	t.Parallel()
	cfg := crashConfig(SyncFlush)
	cfg.Root = t.TempDir()
	s := open(t, cfg, batchTopics)
	for q := range maxSingleSyncs + 10 {
		put(t, s, msg("T", int32(q), "x"))
	}
	put(t, s, inner("B", 0, "x"))
	if err := s.Deleter().DeleteTopic("B"); err != nil {
		t.Error(err)
	}
}
