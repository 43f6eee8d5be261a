// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package records

import (
	"encoding/binary"
	"hash/crc32"
	"math"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Writer encodes the records of one partition as uncompressed batches. The zero value is ready for use.
type Writer struct {
	out   []byte
	start int // is the position of the open batch in out
	head  kmsg.RecordBatch
	open  bool
	field []byte
}

// NewWriter returns a writer that uses the capacity of an empty buffer, as far as that reaches.
func NewWriter(buffer []byte) Writer { return Writer{out: buffer} }

// Len returns the number of bytes that are written so far.
func (w *Writer) Len() int { return len(w.out) }

// reach makes the open batch end at an offset. It begins a batch if there is none, or if the gap is too wide for one.
func (w *Writer) reach(offset, timestamp int64) {
	if w.open && offset-w.head.FirstOffset > math.MaxInt32 {
		w.closeBatch()
	}
	if !w.open {
		w.open, w.start = true, len(w.out)
		w.out = append(w.out, make([]byte, headBytes)...)
		w.head = kmsg.RecordBatch{
			FirstOffset: offset, FirstTimestamp: timestamp, MaxTimestamp: timestamp, Magic: magic,
			PartitionLeaderEpoch: -1, ProducerID: -1, ProducerEpoch: -1, FirstSequence: -1,
		}
	}
	w.head.LastOffsetDelta = int32(offset - w.head.FirstOffset)
}

// Add appends a record. Offsets must rise, and may have gaps.
func (w *Writer) Add(offset int64, r *Record) {
	w.reach(offset, r.Timestamp)
	w.head.NumRecords++
	w.head.MaxTimestamp = max(w.head.MaxTimestamp, r.Timestamp)

	// The value is not copied twice, so the fields before and after it are encoded apart.
	b := append(w.field[:0], 0)
	b = binary.AppendVarint(b, r.Timestamp-w.head.FirstTimestamp)
	b = binary.AppendVarint(b, int64(w.head.LastOffsetDelta))
	b = appendLength(append(appendLength(b, r.Key), r.Key...), r.Value)
	beforeValue := len(b)
	b = binary.AppendVarint(b, int64(len(r.Headers)))
	for _, h := range r.Headers {
		b = append(binary.AppendVarint(b, int64(len(h.Key))), h.Key...)
		b = append(appendLength(b, h.Value), h.Value...)
	}
	w.field = b
	w.out = binary.AppendVarint(w.out, int64(len(b)+len(r.Value)))
	w.out = append(append(append(w.out, b[:beforeValue]...), r.Value...), b[beforeValue:]...)
}

func appendLength(dst, field []byte) []byte {
	if field == nil {
		return binary.AppendVarint(dst, -1)
	}
	return binary.AppendVarint(dst, int64(len(field)))
}

// Finish returns the batches. They make a consumer continue at the offset next, also if the offsets before have no record.
func (w *Writer) Finish(next int64) []byte {
	w.reach(next-1, -1)
	w.closeBatch()
	return w.out
}

func (w *Writer) closeBatch() {
	b := w.out[w.start:]
	w.head.Length = int32(len(b) - posLength - 4)
	w.head.AppendTo(b[:0])
	binary.BigEndian.PutUint32(b[posCRC:], crc32.Checksum(b[posAttributes:], castagnoli))
	w.open = false
}
