// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package compactfile

import (
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"iter"
	"math"
	"os"
	"strconv"

	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/wire/message"
)

const (
	blockBytes   = 32 << 10 // a block ends with the record that reaches this size
	entryBytes   = 32
	hashBytes    = 16
	maxFileBytes = math.MaxInt32
)

// ErrDamaged is wrapped by the errors for a segment that is missing, or differs from what was written.
var ErrDamaged = errors.New("damaged or missing")

// Block is an entry of the index of a segment.
type Block struct {
	Last                     int64 // queue offset of the last message
	MinPhysical, MaxPhysical int64

	from, to int64 // positions in the file
	crc      uint32
}

// Records iterates over concatenated records, up to the first invalid one. The decoded record is reused.
func Records(records []byte) iter.Seq2[[]byte, *message.Record] {
	return func(yield func([]byte, *message.Record) bool) {
		var r message.Record
		for rest := records; len(rest) > 0; rest = rest[r.Size:] {
			if _, err := message.DecodeRecord(rest, &r, false); err != nil || !yield(rest[:r.Size], &r) {
				return
			}
		}
	}
}

// LastOffset returns the queue offset of the last message in a record, which may be a batch.
func LastOffset(r *message.Record) int64 {
	if r.SysFlag&message.FlagInnerBatch != 0 {
		text, _ := message.FindProperty(r.Properties, message.PropInnerNum)
		if n, err := strconv.ParseInt(string(text), 10, 16); err == nil && n > 0 {
			return r.QueueOffset + n - 1
		}
	}
	return r.QueueOffset
}

// NameOf returns the name of the segment with a content.
func NameOf(content []byte) string {
	sum := sha256.Sum256(content)
	return hex.EncodeToString(sum[:hashBytes])
}

// Write writes one or more records as a segment, and returns when the segment is durable. It may use the spare capacity of records.
//
//	file    | records, as in the log | an entry for each block | CRC-32 of the entries (4) |
//	entry   | end of the block (4) | its CRC-32 (4) | last queue offset (8) | lowest, highest physical offset (8, 8) |
func (f Files) Write(records []byte) (Segment, error) {
	be := binary.BigEndian
	s := Segment{RecordBytes: int64(len(records)), Last: -1, MinPhysical: math.MaxInt64, Oldest: math.MaxInt64}
	b := Block{MinPhysical: math.MaxInt64}
	var index []byte
	for _, r := range Records(records) {
		if r.QueueOffset <= s.Last {
			break
		}
		s.Count, s.Last, s.Oldest, s.Newest = s.Count+1, LastOffset(r), min(s.Oldest, r.StoreTimestamp), max(s.Newest, r.StoreTimestamp)
		b.MinPhysical, b.MaxPhysical = min(b.MinPhysical, r.PhysicalOffset), max(b.MaxPhysical, r.PhysicalOffset)
		if b.to += int64(r.Size); b.to-b.from < blockBytes && b.to < s.RecordBytes {
			continue
		}
		index = be.AppendUint32(be.AppendUint32(index, uint32(b.to)), crc32.ChecksumIEEE(records[b.from:b.to]))
		for _, n := range []int64{s.Last, b.MinPhysical, b.MaxPhysical} {
			index = be.AppendUint64(index, uint64(n))
		}
		s.MinPhysical, s.MaxPhysical = min(s.MinPhysical, b.MinPhysical), max(s.MaxPhysical, b.MaxPhysical)
		b = Block{MinPhysical: math.MaxInt64, from: b.to, to: b.to}
	}
	if b.to != s.RecordBytes || s.Count == 0 {
		return s, fmt.Errorf("the record behind queue offset %d is invalid or out of order", s.Last)
	}
	content := be.AppendUint32(append(records, index...), crc32.ChecksumIEEE(index))
	s.Name, s.Size = NameOf(content), int64(len(content))
	return s, f.Put(content)
}

// Put stores the content of a segment file, and returns when it is durable.
func (f Files) Put(content []byte) error {
	if err := vfs.CreateDir(f.FS, f.Dir()); err != nil {
		return err
	}
	return vfs.ReplaceFile(f.FS, f.Path(NameOf(content)), content)
}

func (f Files) damaged(s *Segment, reason any) error {
	return fmt.Errorf("%s is %w: %v", f.Path(s.Name), ErrDamaged, reason)
}

func (f Files) readAt(s *Segment, from, to int64) (data []byte, err error) {
	file, err := f.FS.Open(f.Path(s.Name), os.O_RDONLY)
	if err == nil {
		var size int64
		if size, err = file.Size(); err == nil && size < to {
			err = io.EOF
		} else if err == nil {
			data = make([]byte, to-from)
			_, err = file.ReadAt(data, from)
		}
		_ = file.Close() // nothing was written
	}
	if errors.Is(err, fs.ErrNotExist) || vfs.DataLost(err) {
		err = f.damaged(s, err)
	}
	return data, err
}

// Content returns the whole file of a segment, after comparing it with its hash.
func (f Files) Content(s *Segment) ([]byte, error) {
	content, err := f.readAt(s, 0, s.Size)
	if err == nil && NameOf(content) != s.Name {
		err = f.damaged(s, "its hash differs")
	}
	return content, err
}

// Index returns the blocks of a segment.
func (f Files) Index(s *Segment) ([]Block, error) {
	index, err := f.readAt(s, s.RecordBytes, s.Size)
	if err != nil {
		return nil, err
	}
	be, size := binary.BigEndian, len(index)-crc32.Size
	if size <= 0 || size%entryBytes != 0 || be.Uint32(index[size:]) != crc32.ChecksumIEEE(index[:size]) {
		return nil, f.damaged(s, "the checksum of its index differs")
	}
	blocks, from := make([]Block, size/entryBytes), int64(0)
	for i := range blocks {
		e := index[i*entryBytes:]
		b := Block{
			from: from, to: int64(be.Uint32(e)), crc: be.Uint32(e[4:]),
			Last: int64(be.Uint64(e[8:])), MinPhysical: int64(be.Uint64(e[16:])), MaxPhysical: int64(be.Uint64(e[24:])),
		}
		if b.to <= from || b.to > s.RecordBytes {
			return nil, f.damaged(s, "its index is out of order")
		}
		blocks[i], from = b, b.to
	}
	return blocks, nil
}

// ReadBlock returns the records of a block.
func (f Files) ReadBlock(s *Segment, b Block) ([]byte, error) {
	records, err := f.readAt(s, b.from, b.to)
	if err == nil && crc32.ChecksumIEEE(records) != b.crc {
		err = f.damaged(s, fmt.Sprintf("the checksum of the block at byte %d differs", b.from))
	}
	return records, err
}
