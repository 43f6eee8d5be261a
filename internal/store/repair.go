// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package store

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/store/commitlog"
	"github.com/goddard-mq/goddard/internal/vsync"
	"github.com/goddard-mq/goddard/internal/wire/message"
)

// Repairer finds damaged records in the log, and replaces them with copies from other brokers.
type Repairer struct {
	logger    *slog.Logger
	log       *commitlog.Log
	checksums *logChecksums
	group     Group
	losses    *losses
	index     *indexer      // nil if the key index is disabled
	repairs   *atomic.Int64 // counts the damaged places that were repaired

	clientRepair chan struct{} // holds one element while a client request waits for a repair

	restoring vsync.Mutex // is held by Restore and Replace, and while closed is set
	closed    atomic.Bool
}

// close waits for a write of Restore or Replace that is in progress, and makes later calls fail.
func (rp *Repairer) close() {
	rp.restoring.Lock()
	defer rp.restoring.Unlock()
	rp.closed.Store(true)
}

// awaitRestore waits for a call of Restore that is in progress. Restore writes a record before it updates the key
// index, so another goroutine can find the record intact while its keys are still missing.
func (rp *Repairer) awaitRestore() {
	rp.restoring.Lock()
	defer rp.restoring.Unlock()
}

// repair is called with the error of reading the record at a physical offset. It returns nil if the record was damaged and is repaired now,
// err if that is not possible, and otherwise a temporary error.
func (rp *Repairer) repair(at int64, err error) error {
	if !rp.isRepairable(at, err) {
		return err
	}
	switch failed := rp.group.Repair(at); {
	case failed == nil:
		return nil
	case errors.Is(failed, ErrNoMessage):
		return err
	default:
		return failed
	}
}

// repairOrReport is like repair, for a caller that derives state from the record, and goes on without it if it is lost.
// While the broker starts, no repair is possible, so the record is reported as a loss: see Store.Damage.
func (rp *Repairer) repairOrReport(at int64, err error) error {
	if rp.group.CanRepair() || !rp.isRepairable(at, err) {
		return rp.repair(at, err)
	}
	damaged, failed := rp.IsDamaged(at)
	if damaged {
		failed = rp.losses.report(at)
	}
	return cmp.Or(failed, err)
}

// hadRecord reports whether a record was written at a physical offset that may be wrong, for example because it is from
// a client. The record may be damaged in any field.
func (rp *Repairer) hadRecord(at int64) bool {
	return at >= rp.log.Min() && at < rp.log.Confirmed() && rp.log.HasChecksum(at) && rp.log.ResemblesRecord(at)
}

func (rp *Repairer) isRepairable(at int64, err error) bool {
	bad := (*commitlog.BadRecord)(nil)
	return at >= rp.log.Min() && at < rp.log.Confirmed() && (errors.Is(err, errDamaged) || errors.Is(err, commitlog.ErrNoRecord) || errors.As(err, &bad) || vfs.DataLost(err))
}

// maxRepairWait is how long a request of a client waits for repairs that other requests have started.
const maxRepairWait = 100 * time.Millisecond

var errRepairing = errors.New("the store is damaged, and other damaged messages are being repaired")

// repairForClient is like repair, but only one request of a client waits for a repair. The others soon get a temporary error. A repair takes
// seconds if another broker does not respond, and several damaged messages would occupy all workers that serve consumers.
func (rp *Repairer) repairForClient(at int64, err error) error {
	if !rp.isRepairable(at, err) {
		return err
	}
	return rp.forClient(func() error { return rp.repair(at, err) })
}

// forClient calls repair unless the request of another client is in a repair for longer than maxRepairWait.
func (rp *Repairer) forClient(repair func() error) error {
	select {
	case rp.clientRepair <- struct{}{}:
		defer func() { <-rp.clientRepair }()
		return repair()
	case <-time.After(maxRepairWait):
		return errRepairing
	}
}

// DamageEnd returns the end of the damaged part of the log that begins at a physical offset, or the offset if there is a valid record.
// A long part is not searched to its end.
func (rp *Repairer) DamageEnd(offset int64) (end int64, err error) {
	if offset < rp.log.Min() || offset >= rp.log.Confirmed() {
		return offset, nil
	}
	end, err = rp.log.DamageEnd(offset, rp.log.Confirmed(), maxDamagedPart)
	if vfs.DataLost(err) { // the disk cannot read it
		files := rp.log.Files()
		return min(offset+maxDamagedPart, files.Start(offset)+files.FileSize(), rp.log.Confirmed()), nil
	}
	return end, err
}

// IsDamaged reports whether a physical offset is in a damaged part of the log. To DamageEnd, an offset within a valid record looks damaged, too.
// So IsDamaged is for offsets that may be wrong. It may read the file from its start on.
func (rp *Repairer) IsDamaged(offset int64) (bool, error) {
	if end, err := rp.DamageEnd(offset); err != nil || end == offset {
		return false, err
	}
	_, damaged, err := rp.RecordAt(offset)
	if vfs.DataLost(err) { // the disk cannot read what is before the offset
		return true, nil
	}
	return damaged, err
}

// Restore replaces damaged records. data is what another broker has from a physical offset on, where the logs of both are the same except for
// damage. It must end before Readable. has reports whether the record at the offset is in it. What is undamaged in the log is not written.
func (rp *Repairer) Restore(offset int64, data []byte) (has bool, err error) {
	rp.restoring.Lock()
	defer rp.restoring.Unlock()
	if rp.closed.Load() {
		return false, errors.New("the store is closed")
	}
	files, end, written := rp.log.Files(), offset+int64(len(data)), 0
	var replaced []int64
	var runs []filePart // Adjacent records are written together, so that a compressed file compresses them.
	for at := offset; at < end; {
		rest := data[at-offset:]
		size, err := checkStored(at, rest, files.FileSize())
		if err != nil || size == 0 {
			next, ok, _ := commitlog.FindRecord(received{data, offset}, at+1, end, func(at int64) bool {
				n, err := checkStored(at, data[at-offset:], files.FileSize())
				return n > 0 && err == nil
			})
			if !ok {
				break
			}
			at = next
			continue
		}
		intact, replace := rp.judgeRecordLocked(at, rest[:size])
		has = has || ((intact || replace) && at == offset)
		if replace {
			runs = appendPart(runs, filePart{at, size}, files)
			written += size
			replaced = append(replaced, at)
		}
		at += int64(size)
	}
	if written == 0 {
		return has, nil
	}
	for _, run := range runs {
		if err := files.WriteAt(data[run.offset-offset:][:run.size], run.offset); err != nil {
			return false, fmt.Errorf("repair %s: %w", files.Path(run.offset), err)
		}
	}
	rp.repairs.Add(1)
	rp.logger.Warn("damaged messages in the commit log were replaced by copies from another broker", "file", files.Path(offset), "offset", offset, "bytes", written)
	if err := files.Datasync(offset); err != nil {
		return has, fmt.Errorf("repair %s: %w", files.Path(offset), err)
	}
	if rp.index != nil {
		if err := rp.index.restored(replaced); err != nil {
			rp.index.failed(err)
		}
	}
	return has, nil
}

// judgeRecordLocked compares the record at a physical offset with a valid record of another broker. It reports whether
// the own record is intact, or else whether the other one can replace it.
func (rp *Repairer) judgeRecordLocked(at int64, other []byte) (intact, replace bool) {
	files := rp.log.Files()
	own, ownSize := make([]byte, len(other)), 0
	if _, err := files.ReadAt(own, at); err == nil {
		ownSize, _ = checkStored(at, own, files.FileSize())
	}
	valid := ownSize == len(other)
	// A blank record has no checksum. Its slot in the table may be that of the first record of the next file.
	changed := func(record []byte) bool {
		return len(record) > message.BlankSize && rp.log.FieldsChanged(at, record)
	}
	switch {
	case valid && !changed(own):
		return true, false
	case valid && bytes.Equal(own, other):
		// The other broker has the same bytes, and does not find them damaged. So the stored checksum is wrong.
		rp.logger.Warn("the stored checksum of a message was wrong, and is replaced: another broker has the same message",
			"file", files.Path(at), "offset", at)
		rp.checksums.add(at, commitlog.FieldChecksum(own))
		rp.checksums.report(rp.checksums.Sync())
		return true, false
	}
	return false, !changed(other)
}

// Record returns the bytes of the record at a physical offset. The error is ErrNoMessage if there is no valid one. Unlike View, it also
// returns records that are not readable yet.
func (rp *Repairer) Record(offset int64) ([]byte, error) {
	sc := rp.log.Scan(offset, rp.log.Max(), commitlog.CheckBody)
	defer sc.Close()
	var r message.Record
	record, err := sc.Next(&r)
	if bad := (*commitlog.BadRecord)(nil); errors.As(err, &bad) || errors.Is(err, io.EOF) || err == nil && r.PhysicalOffset != offset {
		return nil, ErrNoMessage
	}
	return bytes.Clone(record), err
}

// Replace writes the copy of a record from other brokers over the record at a physical offset, in which a field is damaged that had no checksum yet.
// If inMemory is true, readers get the damaged record until the store is opened again.
func (rp *Repairer) Replace(offset int64, record []byte) (inMemory bool, err error) {
	rp.restoring.Lock()
	defer rp.restoring.Unlock()
	if rp.closed.Load() {
		return false, errors.New("the store is closed")
	}
	own, err := rp.Record(offset)
	if err != nil {
		return false, err
	}
	if !SameMessage(own, record) {
		return false, fmt.Errorf("the record at offset %d is of another message than its replacement", offset)
	}
	// Store the checksum first. After a crash between the two writes, the old record is then found damaged.
	rp.checksums.add(offset, commitlog.FieldChecksum(record))
	rp.checksums.report(rp.checksums.Sync())
	files := rp.log.Files()
	if err = files.WriteAt(record, offset); err == nil {
		err = files.Datasync(offset)
	}
	if err != nil {
		return false, fmt.Errorf("repair %s: %w", files.Path(offset), err)
	}
	rp.repairs.Add(1)
	rp.logger.Warn("a damaged field of a message in the commit log was replaced by a copy from another broker", "file", files.Path(offset), "offset", offset)
	return rp.log.InTail(offset), nil
}

// SameMessage reports whether two valid records are of the same message, although fields without a checksum may be damaged.
func SameMessage(a, b []byte) bool {
	var x, y message.Record
	_, errX := message.DecodeRecord(a, &x, true)
	_, errY := message.DecodeRecord(b, &y, true)
	return errX == nil && errY == nil && len(a) == len(b) && x.Size == y.Size && x.PhysicalOffset == y.PhysicalOffset && bytes.Equal(x.Body, y.Body) &&
		(x.BornTimestamp == y.BornTimestamp || x.StoreTimestamp == y.StoreTimestamp)
}

// received is a part of another log. It implements io.ReaderAt by physical offset.
type received struct {
	data   []byte
	offset int64
}

func (r received) ReadAt(p []byte, at int64) (int, error) {
	return bytes.NewReader(r.data).ReadAt(p, at-r.offset)
}

// checkStored is like checkCopy. Of a blank record it needs only size and magic, because the rest of the file is not used.
func checkStored(pos int64, b []byte, fileSize int64) (size int, err error) {
	if len(b) >= message.BlankSize && binary.BigEndian.Uint32(b[4:]) == message.MagicBlank && int64(binary.BigEndian.Uint32(b)) == fileSize-pos%fileSize {
		return message.BlankSize, nil
	}
	var r message.Record
	return checkCopy(pos, b, fileSize, nil, &r)
}

// RecordAt returns the start of the record that contains the byte at a physical offset. damaged is true if there is no valid one: then it is the
// start of the damaged part. It reads the file from its start on.
func (rp *Repairer) RecordAt(offset int64) (start int64, damaged bool, err error) {
	end := rp.log.Max()
	sc := rp.log.Scan(max(rp.log.Files().Start(offset), rp.log.Min()), end, commitlog.CheckAll)
	defer sc.Close()
	for {
		start := sc.Pos()
		var r message.Record
		_, err := sc.Next(&r)
		bad := (*commitlog.BadRecord)(nil)
		switch {
		case err == nil && sc.Pos() > offset:
			return r.PhysicalOffset, false, nil
		case err == nil:
		case errors.As(err, &bad):
			next, ok, err := rp.log.Resync(bad.Offset+1, end, commitlog.CheckAll)
			if err != nil {
				return 0, false, err
			}
			if !ok || next > offset {
				return bad.Offset, true, nil
			}
			sc.Reset(next, end)
		case errors.Is(err, io.EOF):
			return start, true, nil // its size is wrong
		default:
			return 0, false, err
		}
	}
}
