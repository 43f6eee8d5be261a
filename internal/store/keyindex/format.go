// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package keyindex

import "encoding/binary"

// An index file:
//
//	+--------+-----------------+------------------------+
//	| header | slots of 4 bytes | entries of 20 bytes    |
//	+--------+-----------------+------------------------+
//
// A slot contains the number of its newest entry, or 0. Entry 0 is never used.
const (
	HeaderSize = 40
	SlotSize   = 4
	EntrySize  = 20
)

// SlotOffset returns the position of a slot in the file, bytes.
func SlotOffset(slot int32) int64 { return HeaderSize + int64(slot)*SlotSize }

// EntryOffset returns the position of entry n in a file with the given number of slots, bytes.
func EntryOffset(slots, n int32) int64 { return SlotOffset(slots) + int64(n)*EntrySize }

// Header of an index file:
//
//	 0           8           16          24          32       36       40
//	+-----------+-----------+-----------+-----------+--------+--------+
//	| begin ms  | end ms    | begin phys| end phys  | slots  | count  |
//	+-----------+-----------+-----------+-----------+--------+--------+
type Header struct {
	BeginTime, EndTime         int64 // store times of the first and the last message, ms
	BeginPhysical, EndPhysical int64 // their physical offsets
	Slots                      int32 // in use
	Count                      int32 // number of the next entry; 1 in an empty file
}

// Append encodes h.
func (h *Header) Append(dst []byte) []byte {
	be := binary.BigEndian
	for _, v := range []int64{h.BeginTime, h.EndTime, h.BeginPhysical, h.EndPhysical} {
		dst = be.AppendUint64(dst, uint64(v))
	}
	dst = be.AppendUint32(dst, uint32(h.Slots))
	return be.AppendUint32(dst, uint32(h.Count))
}

// DecodeHeader decodes the header at the start of b, which must be long enough. A count below 1 becomes 1.
func DecodeHeader(b []byte) Header {
	be := binary.BigEndian
	at := func(i int) int64 { return int64(be.Uint64(b[i:])) }
	return Header{at(0), at(8), at(16), at(24), int32(be.Uint32(b[32:])), max(int32(be.Uint32(b[36:])), 1)}
}

// Entry of an index file:
//
//	 0        4                12       16       20
//	+--------+----------------+--------+--------+
//	| hash   | physical offset| seconds| before |
//	+--------+----------------+--------+--------+
type Entry struct {
	Hash     int32 // hash of the key, never negative
	Physical int64
	Seconds  int32 // since the begin time in the header, approximately: see file.put
	Before   int32 // number of the previous entry in the slot; 0: none
}

// Append encodes e.
func (e Entry) Append(dst []byte) []byte {
	var b [EntrySize]byte
	e.encode(&b)
	return append(dst, b[:]...)
}

func (e Entry) encode(b *[EntrySize]byte) {
	binary.BigEndian.PutUint32(b[:], uint32(e.Hash))
	binary.BigEndian.PutUint64(b[4:], uint64(e.Physical))
	binary.BigEndian.PutUint32(b[12:], uint32(e.Seconds))
	binary.BigEndian.PutUint32(b[16:], uint32(e.Before))
}

// DecodeEntry decodes the entry at the start of b, which must be long enough.
func DecodeEntry(b []byte) Entry {
	be := binary.BigEndian
	return Entry{int32(be.Uint32(b)), int64(be.Uint64(b[4:])), int32(be.Uint32(b[12:])), int32(be.Uint32(b[16:]))}
}
