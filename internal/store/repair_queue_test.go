// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package store

import (
	"errors"
	"fmt"
	"log/slog"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/goddard-mq/goddard/internal/disk/faultfs"
	"github.com/goddard-mq/goddard/internal/disk/segment"
	"github.com/goddard-mq/goddard/internal/store/consumequeue"
	"github.com/goddard-mq/goddard/internal/wire/message"
)

const (
	mixedCount = 600
	mixedUnits = "consumequeue/T/0/00000000000000000000"
)

// mixed is a store whose queue 0 of topic T has mixedCount messages on the disk. The log has several files, and records of other queues
// between them.
type mixed struct {
	cold
	want   []QueueEntry
	repair func(offset int64) error // Group.Repair
}

func openMixed(t *testing.T) *mixed {
	t.Helper()
	m := &mixed{repair: func(int64) error { return ErrNoMessage }}
	m.disk, m.cfg = faultfs.NewDisk(), small("/store")
	m.cfg.QueueFileBytes, m.cfg.Index.Enable = 1000*consumequeue.UnitSize, false
	m.start(t)
	for i := range mixedCount {
		put(t, m.Store, msg("U", 0, "other topic"))
		put(t, m.Store, msg("T", 0, fmt.Sprintf("message %03d", i), message.PropTags, "t"))
		put(t, m.Store, msg("T", 1, fmt.Sprintf("another %03d", i), message.PropTags, "t"))
	}
	m.want = m.Entries("T", 0, 0, mixedCount)
	m.shutDown(t)
	m.start(t)
	return m
}

func (m *mixed) start(t *testing.T) {
	m.Store = open(t, m.cfg, on(m.disk), func(d *Deps) {
		d.Logger = slog.New(slog.NewTextHandler(&m.log, nil))
		owner(d).repair = func(offset int64) error { return m.repair(offset) }
	})
}

func (m *mixed) shutDown(t *testing.T) {
	t.Helper()
	if err := m.Close(); err != nil {
		t.Fatal(err)
	}
}

func (m *mixed) write(t *testing.T, path string, at int64, b []byte) {
	t.Helper()
	defer dropCachedBlocks(m.Store)
	f, err := m.disk.Open("/store/"+path, os.O_RDWR)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	if _, err := f.WriteAt(b, at); err != nil {
		t.Fatal(err)
	}
}

// damageRecord overwrites the start of the record of message n, and returns the record as it was.
func (m *mixed) damageRecord(t *testing.T, n int) []byte {
	t.Helper()
	at := m.want[n].PhysicalOffset
	record, err := m.View(at)
	if err != nil {
		t.Fatal(err)
	}
	m.write(t, "commitlog/"+segment.Name(at-at%m.cfg.LogFileBytes), at%m.cfg.LogFileBytes, make([]byte, 50))
	return record
}

// consume reads the queue, and returns the numbers of the messages that are skipped.
func (m *mixed) consume(t *testing.T) (skipped []int) {
	t.Helper()
	got := map[string]bool{}
	for offset := int64(0); offset < mixedCount; {
		b, res := m.Read(nil, &ReadRequest{Topic: "T", Offset: offset, MaxCount: 32})
		records, err := message.DecodeAll(b)
		if err != nil || res.Err != nil || res.Next <= offset {
			t.Fatalf("read at %d: %+v, %v", offset, res, err)
		}
		for i := range records {
			got[string(records[i].Body)] = true
		}
		offset = res.Next
	}
	for n := range mixedCount {
		if !got[fmt.Sprintf("message %03d", n)] {
			skipped = append(skipped, n)
		}
	}
	return skipped
}

// The record of a damaged unit is damaged, too. Readers wait while another broker may have it.
func TestDamagedUnitAndRecord(t *testing.T) {
	t.Parallel()
	m := openMixed(t)
	record := m.damageRecord(t, 300)
	m.flip(t, mixedUnits, 300*consumequeue.UnitSize+6, 2)
	down := errors.New("the other broker does not answer")
	m.repair = func(int64) error { return down }
	if _, res := m.Read(nil, &ReadRequest{Topic: "T", Offset: 300, MaxCount: 8}); res.Status != Unreadable || res.Next != 300 || !errors.Is(res.Err, down) {
		t.Errorf("read: %+v", res)
	}
	if got := m.Entries("T", 0, 254, 8); !slices.Equal(got, m.want[254:256]) { // The damaged block begins at 256.
		t.Errorf("entries: %+v", got)
	}
	m.repair = func(offset int64) error {
		if offset != m.want[300].PhysicalOffset {
			t.Errorf("another broker is asked for offset %d", offset)
			return ErrNoMessage
		}
		_, err := m.Repairer().Restore(offset, record)
		return err
	}
	if skipped := m.consume(t); len(skipped) > 0 {
		t.Errorf("messages %v are skipped", skipped)
	}
}

// Of a run of damaged units, only the one without a record is skipped. The log is not scanned for it again.
func TestDamagedUnitWithoutRecord(t *testing.T) {
	t.Parallel()
	m := openMixed(t)
	m.damageRecord(t, 300)
	m.write(t, mixedUnits, 290*consumequeue.UnitSize, make([]byte, 20*consumequeue.UnitSize))
	if skipped := m.consume(t); !slices.Equal(skipped, []int{300}) {
		t.Errorf("messages %v are skipped", skipped)
	}
	var read atomic.Int64
	m.disk.FailReads(func(op faultfs.Op) error {
		if op.Kind == faultfs.OpRead && strings.HasPrefix(op.Path, "/store/commitlog") {
			read.Add(op.N)
		}
		return nil
	})
	m.Entries("T", 0, 300, 1)
	if _, res := m.Read(nil, &ReadRequest{Topic: "T", Offset: 300, MaxCount: 1}); res.Next != 302 || read.Load() > 500 {
		t.Errorf("%+v after reading %d bytes of the log", res, read.Load())
	}
}

// While one client waits for the repair of a unit, others do not.
func TestOneClientWaitsForAUnit(t *testing.T) {
	t.Parallel()
	m := openMixed(t)
	m.damageRecord(t, 300)
	m.write(t, mixedUnits, 300*consumequeue.UnitSize, make([]byte, consumequeue.UnitSize))
	read := func(offset int64) ReadResult {
		_, res := m.Read(nil, &ReadRequest{Topic: "T", Offset: offset, MaxCount: 1})
		return res
	}
	var damaged, intact ReadResult
	m.repair = func(int64) error {
		damaged, intact = read(300), read(0)
		return ErrNoMessage
	}
	read(300)
	if !errors.Is(damaged.Err, errRepairing) || intact.Status != Found {
		t.Errorf("meanwhile: %+v at the damaged unit, %+v at another one", damaged, intact)
	}
}

// The log has a record with the same queue offset from before the topic was deleted.
func TestDamagedUnitOfARecreatedTopic(t *testing.T) {
	t.Parallel()
	m := openMixed(t)
	if err := m.Deleter().DeleteTopic("T"); err != nil {
		t.Fatal(err)
	}
	want := put(t, m.Store, msg("T", 0, "first"))[0].PhysicalOffset
	put(t, m.Store, msg("T", 0, "second"))
	m.shutDown(t)
	m.start(t)
	m.write(t, mixedUnits, 0, make([]byte, consumequeue.UnitSize))
	if got := m.Entries("T", 0, 0, 1); len(got) != 1 || got[0].PhysicalOffset != want {
		t.Errorf("entries %+v, want physical offset %d", got, want)
	}
}
