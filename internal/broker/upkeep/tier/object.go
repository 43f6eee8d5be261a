// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package tier

import (
	"maps"
	"slices"
	"sort"

	"github.com/goddard-mq/goddard/internal/disk/archive"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/store/recordblocks"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/message"
)

// Package recordblocks describes the layout of an object.
type (
	index = recordblocks.Index
	block = recordblocks.Block
	run   = recordblocks.Run
)

// blockBytes is about the size of a block of records before compression. A consumer downloads whole blocks.
const blockBytes = 512 << 10

func decodeIndex(b []byte) (*index, error) {
	x := new(index)
	if err := javajson.Unmarshal(b, x); err != nil {
		return nil, err
	}
	if err := x.Check(); err != nil {
		return nil, err
	}
	return x, nil
}

// builder builds an object from records in the order of the log.
type builder struct {
	recordblocks.Writer
	entry  object
	queues map[int32]*openBlock
	bytes  int64 // of the records
}

// openBlock is the block to which the next record of a queue is added.
type openBlock struct {
	records []byte
	hashes  []uint32
	run     run
	all     run // in the object
}

// reset begins an object. It keeps the memory of the last one.
func (b *builder) reset() {
	b.Reset(archive.Topic)
	b.entry, b.queues, b.bytes = object{}, map[int32]*openBlock{}, 0
}

func (b *builder) add(queueID int32, record []byte, r *message.Record) {
	first, next := store.OffsetsOf(r)
	ms := r.StoreTimestamp
	begun := run{Queue: queueID, First: first, FirstTime: ms}
	q := b.queues[queueID]
	if q == nil {
		q = &openBlock{all: begun}
		b.queues[queueID] = q
	}
	if len(q.records)+len(record) > blockBytes {
		b.close(q)
	}
	if len(q.records) == 0 {
		q.run = begun
	}
	q.run.Next, q.run.LastTime, q.all.Next, q.all.LastTime = next, ms, next, ms
	q.records = append(q.records, record...)
	q.hashes = recordblocks.AppendHashes(q.hashes, r)
	e := &b.entry
	if b.bytes == 0 {
		e.First, e.Oldest = r.PhysicalOffset, ms
	}
	e.Last, e.Oldest, e.Newest = r.PhysicalOffset, min(e.Oldest, ms), max(e.Newest, ms)
	b.bytes += int64(len(record))
}

// size returns about the size of the object so far, before compression.
func (b *builder) size() int64 { return b.bytes + b.BucketBytes() }

func (b *builder) close(q *openBlock) {
	if len(q.records) == 0 {
		return
	}
	b.Add(q.records, q.hashes, q.run)
	q.records, q.hashes = q.records[:0], q.hashes[:0]
}

// finish completes the object, which has a record, and returns its entry without number and name.
func (b *builder) finish() *object {
	for _, id := range slices.Sorted(maps.Keys(b.queues)) {
		b.close(b.queues[id])
		b.entry.Runs = append(b.entry.Runs, b.queues[id].all)
	}
	b.AddBuckets()
	b.entry.Index = b.Out.Add(javajson.Marshal(&b.Index, javajson.Standard))
	b.entry.Size = int64(b.Out.Len())
	return new(b.entry)
}

// records is a block of records in memory.
type records struct {
	data   []byte
	places []recordPlace
}

// recordPlace is where a record begins in its block, and the queue offset behind it.
type recordPlace struct {
	at   int
	next int64
}

func decodeRecords(data []byte) (*records, error) {
	b := &records{data: data}
	var r message.Record
	for at := 0; at < len(data); {
		n, err := message.DecodeRecord(data[at:], &r, false)
		if err != nil {
			return nil, err
		}
		_, next := store.OffsetsOf(&r)
		b.places, at = append(b.places, recordPlace{at, next}), at+n
	}
	return b, nil
}

// behind returns the number of the first record that has a message at a queue offset or behind it.
func (b *records) behind(offset int64) int {
	return sort.Search(len(b.places), func(n int) bool { return b.places[n].next > offset })
}

// each calls use for the records of the block.
func (b *records) each(use func(record []byte, r *message.Record)) {
	var r message.Record
	for _, p := range b.places {
		n, _ := message.DecodeRecord(b.data[p.at:], &r, false) // decodeRecords has checked it
		use(b.data[p.at:][:n:n], &r)
	}
}
