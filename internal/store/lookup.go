// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package store

import (
	"errors"
	"fmt"
	"io"

	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/store/commitlog"
	"github.com/goddard-mq/goddard/internal/store/consumequeue"
	"github.com/goddard-mq/goddard/internal/wire/message"
)

// ErrNoMessage is returned if there is no message at an offset, or it is damaged.
var ErrNoMessage = errors.New("no message at this offset")

// recordReader reads records from the local log by their physical offset. It has damaged records repaired.
type recordReader struct {
	log         *commitlog.Log
	queues      *queueTable
	units       *unitBuilder
	entryReader *entryReader
	repairer    *Repairer
	damage      *damageLog
}

// ViewRecord is like movedReader.ViewRecord for a record in the log.
func (rr *recordReader) ViewRecord(dst []byte, physicalOffset int64, r *message.Record) ([]byte, error) {
	return rr.viewRecord(dst, physicalOffset, r, false)
}

// ReadRecord is like ViewRecord, but reads only the log, and a record must have been written at the offset: if there is none, it is damaged,
// and repaired. So the offset must not be from a client.
func (rr *recordReader) ReadRecord(dst []byte, physicalOffset int64, r *message.Record) ([]byte, error) {
	return rr.viewRecord(dst, physicalOffset, r, true)
}

func (rr *recordReader) viewRecord(dst []byte, physicalOffset int64, r *message.Record, exists bool) ([]byte, error) {
	b, err := rr.readRecord(dst, physicalOffset, r, exists)
	switch {
	case err == commitlog.ErrNoRecord:
		return nil, ErrNoMessage
	case errors.Is(err, commitlog.ErrNoRecord), vfs.DataLost(err): // damaged
		return nil, fmt.Errorf("%w: %w", ErrNoMessage, err)
	case err != nil:
		return nil, fmt.Errorf("read the message at physical offset %d: %w", physicalOffset, err)
	}
	if physicalOffset < rr.queues.HiddenInQueue(text(r.Topic), r.QueueID) {
		return nil, ErrNoMessage
	}
	return b, nil
}

// RecordInMemory reports whether the record at a physical offset can be read without waiting for the disk.
func (rr *recordReader) RecordInMemory(physicalOffset int64) bool {
	return rr.log.InTail(physicalOffset)
}

// ReadProperties is like movedReader.ReadProperties for a record in the log.
func (rr *recordReader) ReadProperties(buffer []byte, physicalOffset int64, r *message.Record) ([]byte, error) {
	buffer, err := rr.log.ReadFields(buffer[:0], physicalOffset, r)
	if err != nil {
		if err = rr.repairer.repair(physicalOffset, err); err == nil {
			buffer, err = rr.log.ReadFields(buffer[:0], physicalOffset, r)
		}
	}
	if bad := (*commitlog.BadRecord)(nil); errors.As(err, &bad) {
		rr.noteDamage(physicalOffset, r.Size, err)
	}
	if errors.Is(err, commitlog.ErrNoRecord) || vfs.DataLost(err) {
		return buffer, fmt.Errorf("%w: %w", ErrNoMessage, err)
	}
	return buffer, err
}

// readRecord appends the record at a physical offset to dst. It logs damage. exists: see ReadRecord.
func (rr *recordReader) readRecord(dst []byte, physical int64, r *message.Record, exists bool) ([]byte, error) {
	had := len(dst)
	dst, err := rr.log.ReadRecord(dst, physical, r)
	bad := (*commitlog.BadRecord)(nil)
	known := exists || (errors.Is(err, commitlog.ErrNoRecord) && rr.repairer.hadRecord(physical))
	if !known && errors.As(err, &bad) && rr.placeOf(physical).Topic == "" {
		return dst[:had], commitlog.ErrNoRecord // the body of another message looks like a damaged record
	}
	if err != nil && (known || errors.As(err, &bad) || vfs.DataLost(err)) {
		repair := rr.repairer.repairForClient
		if exists {
			repair = rr.repairer.repairOrReport
		}
		if err = repair(physical, err); err == nil {
			dst, err = rr.log.ReadRecord(dst[:had], physical, r)
		}
	}
	if err == nil {
		return dst, nil
	}
	if errors.As(err, &bad) || vfs.DataLost(err) {
		rr.noteDamage(physical, r.Size, err)
	}
	return dst, err
}

// noteDamage reports a damaged record that was not read from its queue.
func (rr *recordReader) noteDamage(physical int64, size int32, err error) {
	rr.damage.record(nil, consumequeue.Unit{PhysicalOffset: physical, Size: size}, err)
	rr.damage.owner.Unreadable(rr.placeOf(physical))
}

// placeOf returns where a queue has the message at a physical offset, whose body may be damaged. If none is found, the
// result has no topic, as State.Unreadable describes.
func (rr *recordReader) placeOf(physical int64) Removal {
	unknown := Removal{From: physical, To: physical + 1}
	var r message.Record
	if _, err := rr.log.ReadWithoutBody(nil, physical, &r); err != nil {
		return unknown
	}
	entries := rr.entryReader.entries(string(r.Topic), r.QueueID, r.QueueOffset, 1, false)
	if len(entries) != 1 || entries[0].PhysicalOffset != physical {
		return unknown
	}
	return Removal{Topic: string(r.Topic), QueueID: r.QueueID, From: r.QueueOffset, To: r.QueueOffset + 1}
}

// EachRecord calls use for the records from a physical offset to the end of the log, in order, until it returns false. The last ones may
// not be released yet. If no record starts at the offset, it begins with the next one. It skips damaged parts that
// cannot be repaired now.
func (rr *recordReader) EachRecord(from int64, use func(r *message.Record) bool) error {
	return rr.eachRecord(from, func(_ []byte, r *message.Record) bool { return use(r) })
}

// eachRecord is like EachRecord, and also passes the bytes of each record.
func (rr *recordReader) eachRecord(from int64, use func(record []byte, r *message.Record) bool) error {
	end := rr.log.Max()
	from = max(from, rr.log.Min())
	sc := rr.log.Scan(from, end, commitlog.CheckAll)
	defer sc.Close()
	var r message.Record
	repaired := from // no record may start there
	if from == rr.log.Files().Start(from) || rr.repairer.hadRecord(from) {
		repaired = -1
	}
	for {
		record, err := sc.Next(&r)
		bad := (*commitlog.BadRecord)(nil)
		if errors.Is(err, io.EOF) && end-sc.Pos() >= message.BlankSize { // its size is wrong, or the file was removed
			err = &commitlog.BadRecord{Offset: sc.Pos()}
		}
		switch {
		case errors.Is(err, io.EOF):
			return nil
		case errors.As(err, &bad):
			if bad.Offset > repaired {
				repaired = bad.Offset
				if rr.repairer.repairOrReport(bad.Offset, err) == nil {
					sc.Reset(bad.Offset, end)
					continue
				}
			}
			next, ok, err := rr.log.Resync(bad.Offset+1, end, commitlog.CheckAll)
			if !ok || err != nil {
				return err
			}
			sc.Reset(next, end)
		case err != nil:
			return err
		case !use(record, &r):
			return nil
		}
	}
}

// RecordSize returns the size of the record at a physical offset without reading a large body, or 0 if the log has no such record.
func (rr *recordReader) RecordSize(physicalOffset int64) int {
	var r message.Record
	if _, err := rr.log.ReadWithoutBody(nil, physicalOffset, &r); err != nil {
		return 0
	}
	return int(r.Size)
}

// IsQueued reports whether the queue that a valid record names has an entry for it at its queue offset. It is false for a record that has left
// the log.
func (rr *recordReader) IsQueued(record []byte) bool {
	var r message.Record
	if _, err := message.DecodeRecord(record, &r, false); err != nil || !queued(r.SysFlag) {
		return false
	}
	entries := rr.entryReader.entries(text(r.Topic), r.QueueID, rr.units.queueRecordOf(&r).queueOffset, 1, false)
	return len(entries) == 1 && entries[0].PhysicalOffset == r.PhysicalOffset
}
