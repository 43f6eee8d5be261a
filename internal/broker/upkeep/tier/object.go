// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package tier

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"maps"
	"slices"
	"sort"

	"github.com/goddard-mq/goddard/internal/disk/archive"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/message"
)

// The blocks of an object:
//
//	+---------+---------+- - -+--------+--------+- - -+-------+
//	| records | records |     | bucket | bucket |     | index |
//	+---------+---------+- - -+--------+--------+- - -+-------+
//
// A block of records has those of one queue, in order. The buckets are a hash table from keys to blocks of records: each entry is the hash
// of a key and the number of a block, 4 bytes each. The index says where all of them are.
type index struct {
	Blocks  []block        `json:"blocks"` // those of a queue are in order
	Buckets []archive.Span `json:"buckets"`
}

type block struct {
	At  archive.Span `json:"at"`
	Run run          `json:"run"`
}

const (
	blockBytes    = 512 << 10 // of records, about. A consumer downloads whole blocks
	entryBytes    = 8
	bucketEntries = 4096 // on average
)

func decodeIndex(b []byte) (*index, error) {
	x := new(index)
	if err := javajson.Unmarshal(b, x); err != nil {
		return nil, err
	}
	if len(x.Blocks) == 0 || len(x.Buckets) == 0 {
		return nil, fmt.Errorf("the index has %d blocks and %d buckets", len(x.Blocks), len(x.Buckets))
	}
	return x, nil
}

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

func keyHash(key []byte) uint32 { return crc32.Checksum(key, castagnoli) }

// positionHash returns the hash by which a record is found if only its physical offset is known.
func positionHash(physicalOffset int64) uint32 {
	return uint32(uint64(physicalOffset) * 0x9E3779B97F4A7C15 >> 32)
}

// eachKey calls use for the unique key of a message, and for each word of its keys.
func eachKey(properties []byte, use func(key []byte)) {
	if unique, _ := message.FindProperty(properties, message.PropUniqueKey); len(unique) > 0 {
		use(unique)
	}
	for keys, _ := message.FindProperty(properties, message.PropKeys); len(keys) > 0; {
		var key []byte
		if key, keys, _ = bytes.Cut(keys, []byte{' '}); len(key) > 0 {
			use(key)
		}
	}
}

// blocksIn returns the numbers of the blocks that a bucket has for a hash, ascending. They are below count.
func blocksIn(bucket []byte, hash uint32, count int) (numbers []int) {
	for ; len(bucket) >= entryBytes; bucket = bucket[entryBytes:] {
		if n := binary.BigEndian.Uint32(bucket[4:]); binary.BigEndian.Uint32(bucket) == hash && int64(n) < int64(count) {
			numbers = append(numbers, int(n))
		}
	}
	slices.Sort(numbers)
	return slices.Compact(numbers)
}

// builder builds an object from records in the order of the log.
type builder struct {
	out     archive.Builder
	entry   object
	index   index
	queues  map[int32]*openBlock
	entries []uint64 // of the hash table
	bytes   int64    // of the records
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
	b.out.Reset(archive.Topic)
	b.entry, b.index, b.queues, b.entries, b.bytes = object{}, index{}, map[int32]*openBlock{}, b.entries[:0], 0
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
	q.records, q.hashes = append(q.records, record...), append(q.hashes, positionHash(r.PhysicalOffset))
	eachKey(r.Properties, func(key []byte) { q.hashes = append(q.hashes, keyHash(key)) })
	e := &b.entry
	if b.bytes == 0 {
		e.First, e.Oldest = r.PhysicalOffset, ms
	}
	e.Last, e.Oldest, e.Newest = r.PhysicalOffset, min(e.Oldest, ms), max(e.Newest, ms)
	b.bytes += int64(len(record))
}

// size returns about the size of the object so far. Messages with many keys can have more entries than bytes.
func (b *builder) size() int64 { return b.bytes + entryBytes*int64(len(b.entries)) }

func (b *builder) close(q *openBlock) {
	if len(q.records) == 0 {
		return
	}
	for _, hash := range q.hashes {
		b.entries = append(b.entries, uint64(hash)<<32|uint64(len(b.index.Blocks)))
	}
	b.index.Blocks = append(b.index.Blocks, block{b.out.Add(q.records), q.run})
	q.records, q.hashes = q.records[:0], q.hashes[:0]
}

// finish completes the object, which has a record, and returns its entry without number and name.
func (b *builder) finish() *object {
	for _, id := range slices.Sorted(maps.Keys(b.queues)) {
		b.close(b.queues[id])
		b.entry.Runs = append(b.entry.Runs, b.queues[id].all)
	}
	buckets := make([][]byte, len(b.entries)/bucketEntries+1)
	for _, e := range b.entries {
		bucket := &buckets[int(uint32(e>>32)%uint32(len(buckets)))]
		*bucket = binary.BigEndian.AppendUint64(*bucket, e)
	}
	for _, bucket := range buckets {
		b.index.Buckets = append(b.index.Buckets, b.out.Add(bucket))
	}
	b.entry.Index = b.out.Add(javajson.Marshal(&b.index, javajson.Standard))
	b.entry.Size = int64(b.out.Len())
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
