// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package interop

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"time"

	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/test/interop/rig"
)

// damagedPart is a part of a log that was overwritten on one server.
type damagedPart struct {
	group      string
	server     int
	begin, end int64 // physical offsets
}

const (
	sector         = 4096
	unsaved        = 512 << 10 // the tables on the disk are at most this much of the log older than the last checkpoint, bytes
	damageDistance = 64 << 10  // between parts that are damaged on different servers, bytes; no record of the test is longer
)

// damage overwrites a part of a log of a server with zeros, or inverts a bit. It returns false if it has found no place for that.
//
// Two things are left out, because messages may be lost then:
//   - The same part is never damaged on two servers.
//   - If the server is running, or may be the only one with all messages, old must be set. Then queues and tables on the disk contain everything that is
//     in the damaged part. What was written later may only be in the log. After a crash, a server with damage there must copy it before
//     it can become the master.
//
// Inverted bits are in bodies, because RocketMQ's format has no checksum for the rest.
func (f *faults) damage(i int, old bool) bool {
	f.t.Helper()
	group := rig.Groups[rand.IntN(len(rig.Groups))]
	dir := f.Store(i, group)
	files, err := filepath.Glob(filepath.Join(dir, "commitlog", "*"))
	checkpoint := read(f.t, dir, "checkpoint")
	if err != nil || len(files) == 0 || len(checkpoint) == 0 {
		return false // the disk is new
	}
	path := files[rand.IntN(len(files))]
	if rand.IntN(2) == 0 {
		path = files[len(files)-1]
	}
	start, err := strconv.ParseInt(filepath.Base(path), 10, 64)
	if err != nil {
		f.t.Fatal(err)
	}
	b := bytes.TrimRight(read(f.t, path), "\x00")
	if old {
		number, covered := mark(checkpoint[1024:])
		if n, end := mark(checkpoint[2048:]); n > number {
			covered = end
		}
		b = b[:min(max(covered-unsaved-start, 0), int64(len(b)))]
	}
	if len(b) < sector {
		return false
	}
	at, size := rand.IntN(len(b)/sector)*sector, sector
	if !old && rand.IntN(2) == 0 {
		at = len(b) / sector * sector // the end of the log
		size = len(b) - at
	}
	what, data := "zeros", make([]byte, size)
	if rand.IntN(2) == 0 {
		if at = bodyAfter(b, start, at); at < 0 {
			return false
		}
		what, data = "a wrong bit", []byte{b[at] ^ 1<<rand.IntN(8)}
	}
	part := damagedPart{group, i, start + int64(at), start + int64(at+len(data))}
	if slices.ContainsFunc(f.damaged, func(d damagedPart) bool {
		return d.group == group && d.server != i && part.begin < d.end+damageDistance && d.begin < part.end+damageDistance
	}) {
		return false
	}
	file, err := os.OpenFile(path, os.O_WRONLY, 0)
	if err != nil {
		f.t.Fatal(err)
	}
	defer file.Close()
	if _, err := file.WriteAt(data, int64(at)); err != nil {
		f.t.Fatal(err)
	}
	f.damaged = append(f.damaged, part)
	f.counts["part of a log damaged"]++
	f.logf("server %d: %s in the log of %s at %d", i, what, group, part.begin)
	return true
}

// mark returns the number of a mark in a checkpoint, and the physical offset below which the consume queues on disk are complete: see
// docs/internals/formats/checkpoint.md.
func mark(b []byte) (number, dispatched int64) {
	return int64(binary.BigEndian.Uint64(b[8:])), int64(binary.BigEndian.Uint64(b[24:]))
}

// bodyAfter returns the position of a byte in the body of a record that begins at a position or later, or -1. b starts at a physical offset.
func bodyAfter(b []byte, start int64, at int) int {
	for ; at < len(b); at++ {
		var r message.Record
		if _, err := message.DecodeRecord(b[at:], &r, true); err == nil && r.PhysicalOffset == start+int64(at) && len(r.Body) > 0 {
			return at + message.BodyPos(r.SysFlag) + rand.IntN(len(r.Body))
		}
	}
	return -1
}

// readAgain consumes a topic from its start with a new group. It must get all acknowledged messages, also those that were damaged since they were
// consumed.
func (f *faults) readAgain(l *load) {
	f.t.Helper()
	again := newLedger()
	l.ledger.mu.Lock()
	again.acked = maps.Clone(l.ledger.acked)
	l.ledger.mu.Unlock()
	f.readers++
	p := startPeer(f.t, f, again, javaV5, "worker", l.topic, fmt.Sprint(l.topic, "Again", f.readers), "concurrent", "none", -1)
	p.awaitReady()
	again.awaitAll(f.t, 4*time.Minute)
	p.leave()
	f.logf("%s: a new group has received all %d messages", l.topic, len(again.acked))
}

// replaceDamaged replaces the disks of servers that still have damaged parts, because nobody has read them. All servers must be in sync.
func (f *faults) replaceDamaged() {
	f.t.Helper()
	for i := range 3 {
		left := 0
		f.Stop(i)
		f.awaitOut(i) // otherwise awaitInSync may not notice that it was away
		for _, d := range f.damaged {
			if d.server == i && !bytes.Equal(f.logBytes(i, d), f.logBytes((i+1)%3, d)) {
				left++
			}
		}
		if left > 0 {
			f.t.Logf("server %d gets a new disk, because %d damaged parts were not read", i, left)
			f.RemoveData(f.t, i)
		}
		f.Start(f.t, i)
		f.awaitInSync()
	}
}

// logBytes returns what a server has in the place of a damaged part.
func (f *faults) logBytes(i int, d damagedPart) []byte {
	start := d.begin - d.begin%logFileSize
	return read(f.t, f.Store(i, d.group), "commitlog", fmt.Sprintf("%020d", start))[d.begin-start : d.end-start]
}
