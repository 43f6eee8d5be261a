// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package store

import (
	"errors"

	"github.com/goddard-mq/goddard/internal/budget"
	"github.com/goddard-mq/goddard/internal/store/commitlog"
	"github.com/goddard-mq/goddard/internal/store/consumequeue"
	"github.com/goddard-mq/goddard/internal/vsync"
	"github.com/goddard-mq/goddard/internal/wire/message"
)

// entryReader reads the entries (units) of local consume queues, and answers questions about a queue offset.
type entryReader struct {
	cfg          *vsync.Pointer[Config]
	log          *commitlog.Log
	queues       *queueTable
	units        *unitBuilder
	unitRepairer *unitRepairer
}

// entries is like Local.Entries. Unless repair is true, it does not wait for other brokers, and does not compare entries
// without a checksum with the log.
func (er *entryReader) entries(topic string, queueID int32, from int64, count int, repair bool) []QueueEntry {
	q := er.queues.get(topic, queueID)
	if q == nil {
		return nil
	}
	low, end := q.Range(er.queues.start(q))
	if from < low || from >= end || count <= 0 {
		return nil
	}
	count = int(min(int64(count), end-from))
	layout, number := q.Layout(), q.UnitNumber(from)
	if u, ok := q.Remembered(number); ok && count == 1 && layout == consumequeue.Simple {
		return []QueueEntry{er.resolveTags(q, u)}
	}
	var entries []QueueEntry
	var block []byte
	for len(entries) < count {
		n := number + int64(len(entries))
		var err error
		block, err = q.Read(block[:0], n, count-len(entries))
		if repair && errors.Is(err, consumequeue.ErrDamaged) {
			if _, err = er.unitRepairer.repairBlock(q.Queue, n, false); err == nil {
				block, err = q.Read(block[:0], n, count-len(entries))
			}
		}
		if err != nil {
			break
		}
		unprotected := repair && !q.Protected(n+int64(len(block)/layout.UnitSize())-1)
		for b := block; len(b) >= layout.UnitSize(); b = b[layout.UnitSize():] {
			u := layout.Decode(b)
			if _, next := u.Offsets(number + int64(len(entries))); next <= from {
				number++ // The search in a batch queue has ended too early, because it could not read a block.
				continue
			}
			if unprotected {
				if u, err = er.unitRepairer.checkEntry(q, number+int64(len(entries)), u); err != nil {
					return entries
				}
			}
			entries = append(entries, er.resolveTags(q, u))
		}
	}
	return entries
}

// ExtUnit returns the entry in ConsumeQueueExt of the message at an offset. ok is false if there is none.
func (er *entryReader) ExtUnit(topic string, queueID int32, offset int64) (x ExtUnit, ok bool) {
	q := er.queues.get(topic, queueID)
	if q == nil || q.Layout() != consumequeue.Simple {
		return ExtUnit{}, false
	}
	u, err := q.Unit(offset)
	if err != nil || !consumequeue.IsExtAddress(u.TagsCode) {
		return ExtUnit{}, false
	}
	x, err = q.ReadExtUnit(u.TagsCode)
	return x, err == nil
}

// resolveTags returns a unit with its tags code, if it has the address of an ExtUnit instead. If that is lost, the tags
// code is computed from the record.
func (er *entryReader) resolveTags(q *queue, u consumequeue.Unit) consumequeue.Unit {
	if !consumequeue.IsExtAddress(u.TagsCode) || q.Layout() != consumequeue.Simple {
		return u
	}
	if x, err := q.ReadExtUnit(u.TagsCode); err == nil {
		u.TagsCode = x.TagsCode
		return u
	}
	u.TagsCode = 0
	if b, err := er.log.Read(nil, u.PhysicalOffset, int(u.Size)); err == nil && checkFromFile(er.log, b, u) == nil {
		var r message.Record
		if _, err := message.DecodeRecord(b, &r, false); err == nil {
			u.TagsCode = er.units.tagsCodeOf(&r)
		}
	}
	return u
}

// storeTime returns the store time, in ms, of the record at a physical offset. It is a consumequeue.StoreTime.
func (er *entryReader) storeTime(physical int64) (int64, bool) {
	ms, err := er.log.StoreTime(physical)
	if rp := er.unitRepairer.repairer; err != nil && rp.hadRecord(physical) && rp.repairForClient(physical, err) == nil {
		ms, err = er.log.StoreTime(physical)
	}
	return ms, err == nil
}

func (er *entryReader) timeOf(q *queue, offset int64) int64 {
	u, err := q.Unit(offset)
	if err != nil || u.Filler() {
		return -1
	}
	if ms, ok := er.storeTime(u.PhysicalOffset); ok {
		return ms
	}
	return -1
}

// InMemory reports whether the message at an offset can be read without waiting for the disk.
func (er *entryReader) InMemory(topic string, queueID int32, offset int64) bool {
	q := er.queues.get(topic, queueID)
	if q == nil {
		return false
	}
	u, err := q.Unit(offset)
	return err == nil && er.log.InTail(u.PhysicalOffset)
}

// Recent reports whether the message at an offset is so near the end of the log that RocketMQ counts it as in memory
// (accessMessageInMemoryMaxRatio percent of the machine's memory).
func (er *entryReader) Recent(topic string, queueID int32, offset int64) bool {
	q := er.queues.get(topic, queueID)
	if q == nil {
		return false
	}
	u, err := q.Unit(offset)
	return err == nil && u.PhysicalOffset >= recentStart(er.log, &er.cfg.Load().Limits)
}

// recentStart returns the physical offset from which on messages are recent.
func recentStart(log *commitlog.Log, limits *LimitsConfig) int64 {
	return log.Max() - budget.SystemBytes()*int64(limits.MemoryRatio)/100
}
