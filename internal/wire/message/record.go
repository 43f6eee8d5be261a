// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package message

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"math"
	"net/netip"
)

// These are the magic numbers that identify the layout of a record. They are stored in bytes 4 to 7.
const (
	// MagicV1 marks a record that stores the length of the topic in one byte.
	MagicV1 uint32 = 0xDAA320A7
	// MagicV2 marks a record that stores the length of the topic in two bytes, for topics longer than 127 bytes.
	MagicV2 uint32 = 0xDAA320AB
	// MagicBlank marks the blank record that fills the end of a log file. It has only a size and the magic number.
	MagicBlank uint32 = 0xCBD43194
)

// These are the sizes and limits of the record layout, in bytes.
const (
	MaxTopicV1    = math.MaxInt8  // the maximum length of the topic in a V1 record
	MaxProperties = math.MaxInt16 // the maximum length of the encoded properties
	// BlankSize is the minimum size of a blank record, which fills the unused end of a log file.
	BlankSize = 8

	recordOverheadV1 = 91 // the size of a V1 record with IPv4 hosts, without topic, body and properties
	// hostV6Extra is how many more bytes an IPv6 address takes in a record than an IPv4 address.
	hostV6Extra = 12
)

// Record is a stored message. The slices of a decoded record point into the input, and are not copies.
type Record struct {
	Size    int32  // the size of the whole record in bytes; AppendRecord ignores it
	Magic   uint32 // MagicV1 or MagicV2; if it is 0, AppendRecord selects the layout
	BodyCRC uint32 // the checksum of Body; if it is 0, AppendRecord computes it
	QueueID int32
	// Flag is a number that the producer's application can set for its own purposes. RocketMQ calls it Message.flag.
	Flag           int32
	QueueOffset    int64 // the position of the message in its queue
	PhysicalOffset int64 // the position of the record in the commit log, in bytes
	SysFlag        int32
	BornTimestamp  int64 // the send time in Unix milliseconds, by the producer's clock
	BornHost       netip.AddrPort
	StoreTimestamp int64 // the store time in Unix milliseconds, by the broker's clock
	StoreHost      netip.AddrPort
	ReconsumeTimes int32
	PreparedOffset int64 // for a committed transactional message, the physical offset of its half message
	Body           []byte
	Topic          []byte
	Properties     []byte // the encoded properties; EachProperty decodes them
}

// PosQueueID is the byte position of the queue ID in an encoded record.
const PosQueueID = 12

// These are the byte positions of fields in an encoded record. They allow a field to be read or set without decoding
// the record.
const (
	PosQueueOffset    = 20
	PosPhysicalOffset = 28
	PosSysFlag        = 36

	// These two positions are right only with IPv4 addresses. StoreTimestampPos and BodyPos work for all records.
	posStoreTimestamp = 56
	posBody           = 88
)

// StoreTimestampPos returns the position of the store timestamp in a record with the given sysFlag.
func StoreTimestampPos(sysFlag int32) int {
	if sysFlag&FlagBornHostV6 != 0 {
		return posStoreTimestamp + hostV6Extra
	}
	return posStoreTimestamp
}

// BodyPos returns the byte position of the body in a record with the given sysFlag. The four bytes before that
// position hold the length of the body.
func BodyPos(sysFlag int32) int {
	pos := posBody
	if sysFlag&FlagBornHostV6 != 0 {
		pos += hostV6Extra
	}
	if sysFlag&FlagStoreHostV6 != 0 {
		pos += hostV6Extra
	}
	return pos
}

// BodyCRC returns the checksum that a record stores for its body: the CRC-32 (IEEE) with the highest bit cleared.
func BodyCRC(body []byte) uint32 { return crc32.ChecksumIEEE(body) & 0x7FFFFFFF }

// RecordSize returns the size of the encoded record in bytes, which is the number of bytes that AppendRecord
// appends.
func RecordSize(r *Record) int {
	n := recordOverheadV1 + len(r.Body) + len(r.Topic) + len(r.Properties)
	if r.isV2() {
		n++
	}
	if isV6(r.BornHost) {
		n += hostV6Extra
	}
	if isV6(r.StoreHost) {
		n += hostV6Extra
	}
	return n
}

// isV2 reports whether the record is encoded in the V2 layout, which has two bytes for the length of the topic.
func (r *Record) isV2() bool { return r.Magic == MagicV2 || len(r.Topic) > MaxTopicV1 }

// isV6 reports whether the given address is encoded as an IPv6 address, in 16 bytes. An IPv4-mapped address is encoded
// as IPv4, as in Java, because many clients support only IPv4.
func isV6(host netip.AddrPort) bool { return host.Addr().Is6() && !host.Addr().Is4In6() }

// AppendRecord appends the encoded record to dst:
//
//	 0        4        8        12       16       20                28                36
//	+--------+--------+--------+--------+--------+-----------------+-----------------+--------+
//	| size   | magic  | crc    | queue  | flag   | queue offset    | physical offset | sysFlag|
//	+--------+--------+--------+--------+--------+-----------------+-----------------+--------+
//	 40                48                56                64                72       76
//	+-----------------+-----------------+-----------------+-----------------+--------+
//	| born ms         | born ip    port | store ms        | store ip   port | retried|
//	+-----------------+-----------------+-----------------+-----------------+--------+
//	 76                84       88
//	+-----------------+--------+-----------------+-------+--------+--------+------------+
//	| prepared offset | length | body            | length| topic  | length | properties |
//	+-----------------+--------+-----------------+-------+--------+--------+------------+
//
// The numbers above the fields are byte positions. The fields after the body have no fixed position. The length of the
// topic takes 1 byte, or 2 bytes in the V2 layout. The length of the properties takes 2 bytes.
//
// Integers are big-endian. The drawing shows IPv4 addresses, which take 8 bytes together with their port. An IPv6
// address and its port take 20 bytes, so all later fields move by 12 bytes. AppendRecord sets a bit in sysFlag for each
// IPv6 address.
//
// AppendRecord panics if the topic is longer than 32767 bytes, if the properties are longer than MaxProperties, or
// if the body is longer than about 2 GiB. The caller must check these sizes.
func AppendRecord(dst []byte, r *Record) []byte {
	if len(r.Properties) > MaxProperties || len(r.Topic) > math.MaxInt16 || len(r.Body) > math.MaxInt32-(1<<17) {
		panic(fmt.Sprintf("message: record with topic of %d, properties of %d, body of %d bytes",
			len(r.Topic), len(r.Properties), len(r.Body)))
	}
	magic := MagicV1
	crc := r.BodyCRC
	if r.isV2() {
		magic = MagicV2
	}
	if crc == 0 && len(r.Body) > 0 {
		crc = BodyCRC(r.Body)
	}
	sysFlag := r.SysFlag &^ (FlagBornHostV6 | FlagStoreHostV6)
	if isV6(r.BornHost) {
		sysFlag |= FlagBornHostV6
	}
	if isV6(r.StoreHost) {
		sysFlag |= FlagStoreHostV6
	}

	be := binary.BigEndian
	dst = be.AppendUint32(dst, uint32(RecordSize(r)))
	dst = be.AppendUint32(dst, magic)
	dst = be.AppendUint32(dst, crc)
	dst = be.AppendUint32(dst, uint32(r.QueueID))
	dst = be.AppendUint32(dst, uint32(r.Flag))
	dst = be.AppendUint64(dst, uint64(r.QueueOffset))
	dst = be.AppendUint64(dst, uint64(r.PhysicalOffset))
	dst = be.AppendUint32(dst, uint32(sysFlag))
	dst = be.AppendUint64(dst, uint64(r.BornTimestamp))
	dst = appendHost(dst, r.BornHost)
	dst = be.AppendUint64(dst, uint64(r.StoreTimestamp))
	dst = appendHost(dst, r.StoreHost)
	dst = be.AppendUint32(dst, uint32(r.ReconsumeTimes))
	dst = be.AppendUint64(dst, uint64(r.PreparedOffset))
	dst = be.AppendUint32(dst, uint32(len(r.Body)))
	dst = append(dst, r.Body...)
	if magic == MagicV2 {
		dst = be.AppendUint16(dst, uint16(len(r.Topic)))
	} else {
		dst = append(dst, byte(len(r.Topic)))
	}
	dst = append(dst, r.Topic...)
	dst = be.AppendUint16(dst, uint16(len(r.Properties)))
	return append(dst, r.Properties...)
}

// appendHost appends an IP address and a port to dst. An invalid address is written as 0.0.0.0.
func appendHost(dst []byte, host netip.AddrPort) []byte {
	switch addr := host.Addr().Unmap(); {
	case addr.Is6():
		b := addr.As16()
		dst = append(dst, b[:]...)
	case addr.Is4():
		b := addr.As4()
		dst = append(dst, b[:]...)
	default:
		dst = append(dst, 0, 0, 0, 0)
	}
	return binary.BigEndian.AppendUint32(dst, uint32(host.Port()))
}

// ErrBlank is the error that DecodeRecord returns for the blank record that fills the end of a log file.
var ErrBlank = errors.New("blank at end of file")

// RecordError is the error for bytes that are not a valid record.
type RecordError struct {
	Pos    int // the byte position of the fault in the input
	Reason string
}

func (e *RecordError) Error() string { return fmt.Sprintf("record: %s at byte %d", e.Reason, e.Pos) }

// DecodeRecord decodes the record at the start of b into r, and returns the size of the record. The slices of r point
// into b.
//
// If checkCRC is true, DecodeRecord also looks for damage. It verifies the checksum of the body, and rejects a record
// that ends with zeros, as after an incomplete write (Record.EndMissing).
//
// For a blank record, which fills the unused end of a log file, DecodeRecord returns the size and ErrBlank. All other
// errors have the type *RecordError.
func DecodeRecord(b []byte, r *Record, checkCRC bool) (n int, err error) {
	if len(b) < BlankSize {
		return 0, &RecordError{len(b), "cut off in the size and magic"}
	}
	be := binary.BigEndian
	size := int(int32(be.Uint32(b)))
	magic := be.Uint32(b[4:])
	if magic == MagicBlank {
		if size < BlankSize {
			return 0, &RecordError{0, fmt.Sprintf("blank of %d bytes", size)}
		}
		return size, ErrBlank
	}
	if magic != MagicV1 && magic != MagicV2 {
		return 0, &RecordError{4, fmt.Sprintf("wrong magic %#08x", magic)}
	}
	if size < recordOverheadV1 {
		return 0, &RecordError{0, fmt.Sprintf("size of %d bytes", size)}
	}
	if size > len(b) {
		return 0, &RecordError{len(b), fmt.Sprintf("cut off, %d bytes of %d", len(b), size)}
	}
	return size, r.decode(b[:size:size], magic, checkCRC)
}

// decode decodes a record that fills all of b. The length of b must be at least recordOverheadV1.
func (r *Record) decode(b []byte, magic uint32, checkCRC bool) error {
	be := binary.BigEndian
	r.Size = int32(len(b))
	r.Magic = magic
	r.BodyCRC = be.Uint32(b[8:])
	r.QueueID = int32(be.Uint32(b[12:]))
	r.Flag = int32(be.Uint32(b[16:]))
	r.QueueOffset = int64(be.Uint64(b[20:]))
	r.PhysicalOffset = int64(be.Uint64(b[28:]))
	r.SysFlag = int32(be.Uint32(b[36:]))
	r.BornTimestamp = int64(be.Uint64(b[40:]))

	bornV6 := r.SysFlag&FlagBornHostV6 != 0
	storeV6 := r.SysFlag&FlagStoreHostV6 != 0
	need := recordOverheadV1
	if bornV6 {
		need += hostV6Extra
	}
	if storeV6 {
		need += hostV6Extra
	}
	if len(b) < need {
		return &RecordError{0, fmt.Sprintf("size of %d bytes with IPv6 hosts", len(b))}
	}

	pos := 48
	r.BornHost, pos = decodeHost(b, pos, bornV6)
	r.StoreTimestamp = int64(be.Uint64(b[pos:]))
	r.StoreHost, pos = decodeHost(b, pos+8, storeV6)
	r.ReconsumeTimes = int32(be.Uint32(b[pos:]))
	r.PreparedOffset = int64(be.Uint64(b[pos+4:]))
	return r.decodeTail(b, pos+12, checkCRC)
}

// decodeTail decodes the body, the topic and the properties, which start at pos and must extend exactly to the end
// of b.
func (r *Record) decodeTail(b []byte, pos int, checkCRC bool) error {
	be := binary.BigEndian
	length := int(int32(be.Uint32(b[pos:])))
	if length < 0 || length > len(b)-pos-4 {
		return &RecordError{pos, fmt.Sprintf("body of %d bytes", length)}
	}
	pos += 4
	r.Body = b[pos : pos+length : pos+length]
	if checkCRC && length > 0 && BodyCRC(r.Body) != r.BodyCRC {
		return &RecordError{8, "checksum of the body differs"}
	}
	pos += length

	if rest := len(b) - pos; rest < 1 || (r.Magic == MagicV2 && rest < 2) {
		return &RecordError{pos, "no topic"}
	}
	if r.Magic == MagicV2 {
		length = int(int16(be.Uint16(b[pos:])))
		pos += 2
	} else {
		length = int(int8(b[pos]))
		pos++
	}
	if length < 0 || length > len(b)-pos {
		return &RecordError{pos, fmt.Sprintf("topic of %d bytes", length)}
	}
	r.Topic = b[pos : pos+length : pos+length]
	pos += length

	if len(b)-pos < 2 {
		return &RecordError{pos, "no properties"}
	}
	length = int(int16(be.Uint16(b[pos:])))
	pos += 2
	if length < 0 || length != len(b)-pos {
		return &RecordError{pos, fmt.Sprintf("properties of %d bytes in %d", length, len(b)-pos)}
	}
	r.Properties = b[pos:len(b):len(b)]
	if checkCRC && r.EndMissing() {
		return &RecordError{pos, "its end was overwritten with zeros"}
	}
	return nil
}

// EndMissing reports whether the end of the record was replaced by zeros, for example by an incomplete write. A record
// ends with its properties, or with its topic if the properties are empty. Both are text that never ends with a zero
// byte, so a zero there shows the damage. The checksum cannot show it, because it covers only the body.
func (r *Record) EndMissing() bool {
	last := r.Topic
	if len(r.Properties) > 0 {
		last = r.Properties
	}
	return len(last) > 0 && last[len(last)-1] == 0
}

func decodeHost(b []byte, pos int, v6 bool) (host netip.AddrPort, next int) {
	var addr netip.Addr
	if v6 {
		addr = netip.AddrFrom16([16]byte(b[pos : pos+16])).Unmap()
		pos += 16
	} else {
		addr = netip.AddrFrom4([4]byte(b[pos : pos+4]))
		pos += 4
	}
	return netip.AddrPortFrom(addr, uint16(binary.BigEndian.Uint32(b[pos:]))), pos + 4
}

// DecodeAll decodes a sequence of records, such as the body of a pull response. If a record is invalid, DecodeAll
// returns the records before it together with the error.
func DecodeAll(b []byte) ([]Record, error) {
	var all []Record
	for pos := 0; pos < len(b); {
		var r Record
		n, err := DecodeRecord(b[pos:], &r, false)
		if err != nil {
			return all, fmt.Errorf("record %d, from byte %d: %w", len(all), pos, err)
		}
		all = append(all, r)
		pos += n
	}
	return all, nil
}
