// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package recordblocks is the layout that the objects of tiered topics and the local segments have in common:
//
//	+---------+---------+- - -+--------+--------+- - -+-------+
//	| records | records |     | bucket | bucket |     | index |
//	+---------+---------+- - -+--------+--------+- - -+-------+
//
// Each box is a block of package archive, and has a checksum. A block of records has those of one queue, in order. The
// buckets are a hash table from keys and physical offsets to blocks of records. Each entry is a hash and the number of a
// block, 4 bytes each. The index says where all of them are.
package recordblocks

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"slices"

	"github.com/goddard-mq/goddard/internal/disk/archive"
	"github.com/goddard-mq/goddard/internal/wire/message"
)

// Index lists the blocks of an object. It is stored as JSON.
type Index struct {
	Blocks  []Block        `json:"blocks"` // those of a queue are in order
	Buckets []archive.Span `json:"buckets"`
}

// Block describes a block of records.
type Block struct {
	At  archive.Span `json:"at"`
	Run Run          `json:"run"`
}

// Run describes consecutive messages of a queue.
type Run struct {
	Queue     int32 `json:"queue"`
	First     int64 `json:"first"` // queue offsets
	Next      int64 `json:"next"`
	FirstTime int64 `json:"firstTime"` // store times of the first and the last message, ms
	LastTime  int64 `json:"lastTime"`
}

const (
	entryBytes    = 8
	bucketEntries = 4096 // on average
)

// Check returns an error if a decoded index cannot be used.
func (x *Index) Check() error {
	if len(x.Blocks) == 0 || len(x.Buckets) == 0 {
		return fmt.Errorf("the index has %d blocks and %d buckets", len(x.Blocks), len(x.Buckets))
	}
	return nil
}

// BucketOf returns the bucket that has the entries with a hash.
func BucketOf(buckets []archive.Span, hash uint32) archive.Span {
	return buckets[hash%uint32(len(buckets))]
}

// BlocksIn returns the numbers of the blocks that a bucket has for a hash, ascending. They are below count.
func BlocksIn(bucket []byte, hash uint32, count int) (numbers []int) {
	for ; len(bucket) >= entryBytes; bucket = bucket[entryBytes:] {
		if n := binary.BigEndian.Uint32(bucket[4:]); binary.BigEndian.Uint32(bucket) == hash && int64(n) < int64(count) {
			numbers = append(numbers, int(n))
		}
	}
	slices.Sort(numbers)
	return slices.Compact(numbers)
}

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// KeyHash returns the hash by which a record is found for one of its keys.
func KeyHash(key []byte) uint32 { return crc32.Checksum(key, castagnoli) }

// PositionHash returns the hash by which a record is found if only its physical offset is known.
func PositionHash(physicalOffset int64) uint32 {
	return uint32(uint64(physicalOffset) * 0x9E3779B97F4A7C15 >> 32)
}

// AppendHashes appends all hashes by which a record is found.
func AppendHashes(hashes []uint32, r *message.Record) []uint32 {
	hashes = append(hashes, PositionHash(r.PhysicalOffset))
	eachKey(r.Properties, func(key []byte) { hashes = append(hashes, KeyHash(key)) })
	return hashes
}

// HasKey reports whether a message has a key or unique key.
func HasKey(r *message.Record, wanted string) (has bool) {
	eachKey(r.Properties, func(key []byte) { has = has || string(key) == wanted })
	return has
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

// Writer builds an object in memory. The calls are Reset, Add for each block of records, and AddBuckets. The caller
// then adds the encoded Index to Out.
type Writer struct {
	Out     archive.Builder
	Index   Index
	entries []uint64 // of the hash table
}

// Reset begins an object. It keeps the memory of the last one.
func (w *Writer) Reset(kind archive.Kind) {
	w.Out.Reset(kind)
	w.Index = Index{}
	w.entries = w.entries[:0]
}

// Add appends a block of records. hashes is the result of AppendHashes for all of them.
func (w *Writer) Add(records []byte, hashes []uint32, run Run) {
	w.List(w.Out.Add(records), hashes, run)
}

// List is like Add for records that the caller has appended to Out.
func (w *Writer) List(at archive.Span, hashes []uint32, run Run) {
	for _, hash := range hashes {
		w.entries = append(w.entries, uint64(hash)<<32|uint64(len(w.Index.Blocks)))
	}
	w.Index.Blocks = append(w.Index.Blocks, Block{at, run})
}

// BucketBytes returns the size of the hash table so far. Messages with many keys can have more entries than bytes.
func (w *Writer) BucketBytes() int64 { return entryBytes * int64(len(w.entries)) }

// AddBuckets appends the hash table.
func (w *Writer) AddBuckets() {
	buckets := make([][]byte, len(w.entries)/bucketEntries+1)
	for _, e := range w.entries {
		bucket := &buckets[int(uint32(e>>32)%uint32(len(buckets)))]
		*bucket = binary.BigEndian.AppendUint64(*bucket, e)
	}
	for _, bucket := range buckets {
		w.Index.Buckets = append(w.Index.Buckets, w.Out.Add(bucket))
	}
}
