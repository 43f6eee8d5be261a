// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package store

import (
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/goddard-mq/goddard/internal/disk/segment"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/store/commitlog"
	"github.com/goddard-mq/goddard/internal/store/consumequeue"
	"github.com/goddard-mq/goddard/internal/wire/message"
)

// A read must not return damaged messages, and consumers must not wait forever for one that is lost. So damage that
// cannot be repaired is logged (see damageLog) and skipped: the next offset lies behind it. A temporary failure (no file
// descriptor, memory or permission, or the store is being closed) ends the read before the message with an error, and the
// reader tries again.

// plausible reports whether u can be the unit of a message.
func (x *reading) plausible(u consumequeue.Unit) bool {
	return x.layout.Valid(u) && u.Size >= message.BlankSize && int64(u.Size) <= x.local.log.Files().FileSize()
}

// repairUnit is called if u, which has number n, may be damaged. It reports whether the units must be read again from there: now because
// u was replaced, or by another read because x.fault is set.
func (x *reading) repairUnit(u consumequeue.Unit, n int64) (again bool) {
	if x.q.Recent(n) {
		return false
	}
	x.fault = x.local.repairer.forClient(func() error {
		repaired, err := x.local.unitRepairer.repairUnit(x.q, n)
		if errors.Is(err, consumequeue.ErrNoUnit) { // The unit has expired meanwhile.
			return nil
		}
		again = repaired != u
		return err
	})
	return again || x.fault != nil
}

// readBlock reads up to count units, from number n on. If their repair needs records of other brokers, it waits for them.
func (x *reading) readBlock(n int64, count int) ([]byte, error) {
	b, err := x.q.Read(x.units[:0], n, count)
	if !errors.Is(err, consumequeue.ErrDamaged) || errors.Is(err, errRepairing) {
		return b, err
	}
	err = x.local.repairer.forClient(func() error {
		_, err := x.local.unitRepairer.repairBlock(x.q.Queue, n, false)
		return err
	})
	if err != nil {
		return nil, err
	}
	return x.q.Read(x.units[:0], n, count)
}

// recordFailed handles the error of reading the record of unit n.
func (x *reading) recordFailed(u consumequeue.Unit, n int64, err error) {
	log := x.local.log
	gone := errors.Is(err, segment.ErrGone)
	switch {
	case u.PhysicalOffset < log.Min(): // removed meanwhile
		gone = true
	case u.PhysicalOffset > log.Confirmed()-int64(u.Size): // beyond the end of the log
		x.local.damage.unit(x.q.Queue, n, fmt.Errorf("its message would be at physical offset %d, where the log has ended", u.PhysicalOffset))
		gone = false
	case gone, errors.Is(err, errDamaged), vfs.DataLost(err):
		x.local.damage.record(x.q, u, err)
	default:
		x.fault = fmt.Errorf("read the message at physical offset %d: %w", u.PhysicalOffset, err)
		return
	}
	x.noteSkipped(u, n)
	x.lastRecordMissing = true
	if gone {
		files := log.Files()
		x.skipBelow = files.Start(u.PhysicalOffset) + files.FileSize()
	}
}

// noteSkipped reports the messages of unit n as lost, unless retention has removed them.
func (x *reading) noteSkipped(u consumequeue.Unit, n int64) {
	if u.PhysicalOffset >= x.local.log.Min() {
		from, to := u.Offsets(n)
		x.local.damage.skipped(x.q, from, to)
	}
}

// errDamaged is returned if the bytes to which a unit points are not its record.
var errDamaged = errors.New("damaged")

// errNoUnit is logged for a unit that cannot be that of a message.
var errNoUnit = errors.New("its content is not possible")

// errFieldsChanged is returned if a record differs from its field checksum.
var errFieldsChanged = fmt.Errorf("%w: checksum of the header, topic and properties differs", errDamaged)

// checkFromFile returns an error if b, which was read from a file of the log, is not the undamaged record of u.
func checkFromFile(log *commitlog.Log, b []byte, u consumequeue.Unit) error {
	if err := checkRecord(b, u, true); err != nil {
		return err
	}
	if log.FieldsChanged(u.PhysicalOffset, b) {
		return errFieldsChanged
	}
	return nil
}

// restorePosition sets the queue ID and the queue offset in a damaged copy of the record of unit n. It reports whether
// the record then matches its field checksum, which proves that nothing else was damaged.
func (x *reading) restorePosition(record []byte, u consumequeue.Unit, n int64) bool {
	if !x.q.recordsHavePosition() {
		return false
	}
	x.q.setPosition(record, n)
	return !x.local.log.FieldsChanged(u.PhysicalOffset, record)
}

// checkRecord returns an error if b is not the record of u. whole, for records from the disk: it also checks all
// lengths and the checksum of the body. Clients stop at a record with wrong lengths, and lose those after it.
func checkRecord(b []byte, u consumequeue.Unit, whole bool) error {
	be := binary.BigEndian
	if len(b) < message.PosPhysicalOffset+8 || be.Uint32(b) != uint32(u.Size) {
		return fmt.Errorf("%w: wrong size", errDamaged)
	}
	if magic := be.Uint32(b[4:]); magic != message.MagicV1 && magic != message.MagicV2 {
		return fmt.Errorf("%w: wrong magic %#08x", errDamaged, magic)
	}
	if at := int64(be.Uint64(b[message.PosPhysicalOffset:])); at != u.PhysicalOffset {
		return fmt.Errorf("%w: record is for physical offset %d", errDamaged, at)
	}
	if !whole {
		return nil
	}
	var r message.Record
	if _, err := message.DecodeRecord(b, &r, true); err != nil {
		return fmt.Errorf("%w: %w", errDamaged, err)
	}
	return nil
}
