// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package store

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"

	"github.com/goddard-mq/goddard/internal/disk/faultfs"
	"github.com/goddard-mq/goddard/internal/wire/message"
)

// replicateDamage copies the log of a master that is damaged. It returns how many damaged parts were copied.
func replicateDamage(t *testing.T, master, follower *Store) (parts int) {
	t.Helper()
	for {
		err := tryReplicate(master, follower, 1<<10)
		if err == nil {
			return parts
		}
		part, partErr := master.DamagedPart(max(follower.LogEnd(), master.Info().LogMin), math.MaxInt64)
		if partErr != nil || len(part.Data) == 0 {
			t.Fatalf("%v; damaged part of %d bytes, %v", err, len(part.Data), partErr)
		}
		if err := follower.Copier().AppendDamaged(&part); err != nil {
			t.Fatal(err)
		}
		parts++
	}
}

// offsets returns the queue offsets of the messages that can be read.
func offsets(t *testing.T, s *Store, topic string, queue int32) (list []int64) {
	t.Helper()
	for from, end := s.QueueRange(topic, queue); from < end; {
		b, res := s.Read(nil, &ReadRequest{Topic: topic, QueueID: queue, Offset: from, MaxCount: 32})
		records, err := message.DecodeAll(b)
		if err != nil || res.Next <= from {
			t.Fatalf("read %s/%d at %d: %+v, %v", topic, queue, from, res, err)
		}
		for _, r := range records {
			list = append(list, r.QueueOffset)
		}
		from = res.Next
	}
	return list
}

func word(v uint32) []byte { return binary.BigEndian.AppendUint32(nil, v) }

// logDamage is damage in a log of 200 messages with 400 bytes in the queues 0 and 1 of the topic T. Message 40 has the topic Once.
type logDamage struct {
	name   string
	record int // that is damaged; -1: the last one of the first file
	off    int64
	bytes  []byte
	lost   int
}

var damages = []logDamage{
	{"a byte of a body", 30, 150, []byte{'X'}, 1},
	{"a wrong magic", 30, 4, word(0xDEADBEEF), 1},
	{"a size beyond the end of the log", 59, 0, word(30000), 1},
	{"a size beyond the next record", 30, 0, word(900), 1},
	{"size 0", 30, 0, word(0), 1},
	{"three records", 30, 0, make([]byte, 1200), 3},
	{"the first record", 0, 8, make([]byte, 200), 1},
	{"the last message of a queue", 40, 150, []byte{'X'}, 1},
	{"the last record of a file, and its unused end", -1, 4, make([]byte, 20), 1},
}

// damagedDisk returns a disk with a damaged store, the physical offsets of its messages, and the undamaged log.
func damagedDisk(t *testing.T, d *logDamage) (cfg Config, disk *faultfs.Disk, at []int64, undamaged []byte) {
	t.Helper()
	cfg, disk = small("/store"), faultfs.NewDisk()
	s := open(t, cfg, on(disk))
	for i := range 200 {
		m := msg("T", int32(i%2), fmt.Sprintf("%d-%s", i, strings.Repeat("b", 400)), message.PropKeys, fmt.Sprint("k", i))
		if i == 40 {
			m.Topic = "Once"
		}
		at = append(at, put(t, s, m)[0].PhysicalOffset)
		if i == 59 && d.record == 59 {
			break
		}
	}
	if d.record < 0 {
		d.record = slices.IndexFunc(at, func(at int64) bool { return at >= cfg.LogFileBytes }) - 1
		size := int64(len(must(s.View(at[d.record]))))
		d.bytes = make([]byte, size+4) // and the size of the blank record
	}
	undamaged = logOf(t, s)
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	scribble(t, disk, cfg, at[d.record]+d.off, d.bytes)
	return cfg, disk, at, undamaged
}

// A reader finds damage. It gets all messages, because another broker has an undamaged copy of the log. The key index was built while the log was
// damaged, and finds them, too.
func TestRepairDamagedLog(t *testing.T) {
	t.Parallel()
	for _, tt := range damages {
		for name, read := range map[string]func(t *testing.T, s *Store, at []int64) int{
			"consumers": func(t *testing.T, s *Store, _ []int64) (n int) {
				for _, q := range s.Queues() {
					n += len(offsets(t, s, q.Topic, q.QueueID))
				}
				return n
			},
			"by position": func(t *testing.T, s *Store, at []int64) (n int) {
				for _, at := range at {
					if _, err := s.ReadRecord(nil, at, new(message.Record)); err == nil {
						n++
					}
				}
				return n
			},
			"the whole log": func(t *testing.T, s *Store, at []int64) (n int) {
				if err := s.EachRecord(-1, func(*message.Record) bool { n++; return true }); err != nil {
					t.Error(err)
				}
				return n
			},
		} {
			t.Run(tt.name+"/"+name, func(t *testing.T) {
				cfg, disk, at, undamaged := damagedDisk(t, &tt)
				if err := disk.RemoveAll(cfg.indexDir()); err != nil {
					t.Fatal(err)
				}
				var s *Store
				copies := func(offset int64) error {
					end, err := s.Repairer().DamageEnd(offset)
					if err != nil || end == offset {
						return err
					}
					if has, err := s.Repairer().Restore(offset, undamaged[offset:end]); !has {
						return cmp.Or(err, ErrNoMessage)
					}
					return nil
				}
				repair := func(int64) error { return errors.New("the other broker does not answer") }
				s = open(t, cfg, on(disk), func(d *Deps) { owner(d).repair = func(offset int64) error { return repair(offset) } })
				if name == "consumers" { // they must not skip a message that another broker may have
					m := Found
					for _, q := range s.Queues() {
						for next, end := s.QueueRange(q.Topic, q.QueueID); next < end && m == Found; {
							_, res := s.Read(nil, &ReadRequest{Topic: q.Topic, QueueID: q.QueueID, Offset: next, MaxCount: 32})
							m, next = res.Status, res.Next
						}
					}
					if m != Unreadable {
						t.Errorf("the damaged message has status %v", m)
					}
				}
				if err := s.index.catchUp(); err != nil {
					t.Fatal(err)
				}
				repair = copies
				if n := read(t, s, at); n != len(at) {
					t.Errorf("%d messages were read, want %d", n, len(at))
				}
				if !bytes.Equal(logOf(t, s), undamaged) {
					t.Error("the log is still damaged")
				}
				checkKeys(t, s, at)
				checkKeys(t, open(t, cfg, on(disk.AfterKill())), at)
			})
		}
	}
}

// Another broker does not respond, so the repair of a message takes long. Readers of other damaged messages do not wait for that.
func TestOneReaderWaitsForARepair(t *testing.T) {
	t.Parallel()
	damage := logDamage{record: 30, bytes: make([]byte, 1200)} // messages of both queues
	cfg, disk, _, _ := damagedDisk(t, &damage)
	waiting, responds := make(chan struct{}, 8), make(chan struct{})
	s := open(t, cfg, on(disk), func(d *Deps) {
		owner(d).repair = func(int64) error {
			waiting <- struct{}{}
			<-responds
			return ErrNoMessage
		}
	})
	status := make(chan ReadStatus, 2)
	read := func(queue int32) {
		_, res := s.Read(nil, &ReadRequest{Topic: "T", QueueID: queue, Offset: 15, MaxCount: 1})
		status <- res.Status
	}
	go read(0)
	<-waiting
	go read(1)
	select {
	case <-waiting:
		t.Error("both readers wait")
	case got := <-status:
		if got != Unreadable {
			t.Errorf("status %v", got)
		}
	}
	close(responds)
	if got := <-status; got == Unreadable {
		t.Error("the lost message was not skipped")
	}
}

// checkKeys checks that each message of damagedDisk is found by its key.
func checkKeys(t *testing.T, s *Store, at []int64) {
	t.Helper()
	for i := range at {
		res, err := s.QueryTopics(t.Context(), []string{"T", "Once"}, fmt.Sprint("k", i), 9, 0, math.MaxInt64)
		if err != nil || res.Count != 1 {
			t.Errorf("a query by the key of message %d returned %d messages, %v", i, res.Count, err)
		}
	}
}

// A follower copies a damaged log byte by byte. Only the damaged messages are missing, and the next ones get the same offsets.
func TestReplicateDamagedLog(t *testing.T) {
	t.Parallel()
	for _, tt := range damages {
		t.Run(tt.name, func(t *testing.T) {
			cfg, disk, at, _ := damagedDisk(t, &tt)
			master := open(t, cfg, on(disk))

			copied := faultfs.NewDisk()
			follower := open(t, cfg, on(copied))
			if parts := replicateDamage(t, master, follower); parts != 1 {
				t.Errorf("%d damaged parts were copied", parts)
			}
			check := func() {
				t.Helper()
				if !bytes.Equal(logOf(t, master), logOf(t, follower)) {
					t.Error("the logs differ")
				}
				lost := len(at)
				for _, q := range master.Queues() {
					low, end := master.QueueRange(q.Topic, q.QueueID)
					if l, e := follower.QueueRange(q.Topic, q.QueueID); l > low+int64(tt.lost) || e != end {
						t.Errorf("%v has offsets %d to %d, the master %d to %d", q, l, e, low, end)
					}
					want, got := offsets(t, master, q.Topic, q.QueueID), offsets(t, follower, q.Topic, q.QueueID)
					if !slices.Equal(want, got) {
						t.Errorf("%v has messages %v, the master %v", q, got, want)
					}
					lost -= len(got)
				}
				if lost != tt.lost {
					t.Errorf("%d messages are lost, want %d", lost, tt.lost)
				}
			}
			check()
			for _, topic := range []string{"T", "Once"} {
				if res, err := follower.Query(t.Context(), topic, fmt.Sprint("k", tt.record), 9, 0, 1<<62); err != nil || res.Count > 0 {
					t.Errorf("a query for the damaged message returned %d messages, %v", res.Count, err)
				}
			}
			follower = open(t, cfg, on(copied.AfterKill()))
			replicateDamage(t, master, follower)
			check()
			for _, m := range []*Message{msg("T", 0, "next"), msg("T", 1, "next"), msg("Once", 0, "next")} {
				if a, b := put(t, master, m)[0], put(t, follower, m)[0]; a.QueueOffset != b.QueueOffset || a.PhysicalOffset != b.PhysicalOffset {
					t.Errorf("the next message of %s/%d has offset %d, at the master %d", m.Topic, m.QueueID, b.QueueOffset, a.QueueOffset)
				}
			}
		})
	}
}

func must(b []byte, err error) []byte {
	if err != nil {
		panic(err)
	}
	return b
}

// There is no damaged part where the log is good, and none that is not readable yet.
func TestDamagedPartOfAGoodLog(t *testing.T) {
	t.Parallel()
	s := open(t, small(t.TempDir()))
	first := put(t, s, msg("T", 0, "one"), msg("T", 0, "two"))[1].PhysicalOffset
	for _, at := range []int64{-1, 0, first, s.LogEnd()} {
		if p, err := s.DamagedPart(at, math.MaxInt64); err != nil || len(p.Data) > 0 {
			t.Errorf("at %d: %d bytes, %v", at, len(p.Data), err)
		}
	}
}

// A long damaged part is copied in several steps, and the last one ends at the next record.
func TestLongDamagedPart(t *testing.T) {
	t.Parallel()
	cfg, disk := small("/store"), faultfs.NewDisk()
	s := open(t, cfg, on(disk))
	var at []int64
	for range 4 {
		at = append(at, put(t, s, msg("T", 0, "message"))[0].PhysicalOffset)
	}
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	scribble(t, disk, cfg, at[1], make([]byte, at[3]-at[1]))
	s = open(t, cfg, on(disk))
	for most := int64(1); most < 250; most++ {
		from := at[1]
		for {
			next, err := s.log.DamageEnd(from, s.LogEnd(), most)
			if err != nil {
				t.Fatal(err)
			}
			if next == from {
				break
			}
			from = next
		}
		if from != at[3] {
			t.Errorf("in steps of %d bytes, the damage ends at %d, want %d", most, from, at[3])
		}
	}
}

// A replica was killed, and its log is damaged. This is reported only if queues or tables may lack what was there.
func TestDamageBehindTheReadableEnd(t *testing.T) {
	t.Parallel()
	master := open(t, small(t.TempDir()))
	var at []int64
	for i := range 30 {
		at = append(at, put(t, master, msg("T", 0, fmt.Sprintf("%d-%s", i, strings.Repeat("b", 400))))[0].PhysicalOffset)
	}
	cfg, disk := small("/store"), faultfs.NewDisk()
	replicated := func(d *Deps) { d.Replicated = true }
	s := open(t, cfg, on(disk), replicated)
	replicate(t, master, s, 1<<10)
	s.Confirm(at[10])
	if err := s.checkpoints.checkpoint(false); err != nil {
		t.Fatal(err)
	}
	for _, tt := range []struct {
		record, saved int
		reported      bool
	}{
		{record: 20, saved: 29, reported: true}, // not in the queue yet
		{record: 5, saved: 29},
		{record: 5, saved: 3, reported: true}, // the tables may lack a change
	} {
		killed := disk.AfterKill()
		scribble(t, killed, cfg, at[tt.record]+150, []byte{'X'})
		again := open(t, cfg, on(killed), replicated, func(d *Deps) { owner(d).saved = func() int64 { return at[tt.saved] } })
		if found, ok := again.Damage(); ok != tt.reported || ok && found != at[tt.record] {
			t.Errorf("%+v: damage found at %d: %v", tt, found, ok)
		}
		if again.LogEnd() != master.LogEnd() {
			t.Errorf("the log ends at %d, want %d", again.LogEnd(), master.LogEnd())
		}
		again.Confirm(again.LogEnd())
		if got := offsets(t, again, "T", 0); len(got) != 29 {
			t.Errorf("%d messages can be read", len(got))
		}
	}
}

// Clients can send any physical offset, and bodies can contain damaged records: neither is damage of the log. Otherwise each request would ask
// the other brokers.
func TestOffsetsOfClientsAreNotRepaired(t *testing.T) {
	t.Parallel()
	cfg := small(t.TempDir())
	s := open(t, cfg)
	first := put(t, s, msg("T", 0, "first"))[0].PhysicalOffset
	within := s.LogEnd() + int64(message.BodyPos(0)) // where the body of the next message begins
	fake := bytes.Clone(must(s.View(first)))
	binary.BigEndian.PutUint64(fake[message.PosPhysicalOffset:], uint64(within))
	fake[8]++ // checksum of the body
	put(t, s, msg("T", 0, string(fake)))
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	repairs := 0
	s = open(t, cfg, func(d *Deps) { owner(d).repair = func(int64) error { repairs++; return ErrNoMessage } }) // it reads from the disk
	for at := int64(-1); at <= within+int64(len(fake)); at++ {
		_, err := s.View(at)
		if err != nil && !errors.Is(err, ErrNoMessage) {
			t.Errorf("offset %d: %v", at, err)
		}
	}
	if n := s.Info().Damaged; repairs > 0 || n > 0 {
		t.Errorf("%d repairs were tried, %d damaged messages reported", repairs, n)
	}
}
