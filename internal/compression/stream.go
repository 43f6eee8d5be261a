// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package compression

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"

	"github.com/klauspost/compress/zstd"
)

// A stream is one endless Zstandard frame that travels in chunks. A chunk can refer to the content of earlier ones, so
// even a single message shrinks. Numbers are big-endian.
//
//	chunk    size of the content 4 | its CRC-32C 4 | whole blocks of the frame
//
// Zstandard's own checksum comes only at the end of a frame, which is too late for a receiver that stores each chunk.
const (
	chunkHeaderSize   = 8
	streamWindowBytes = 256 << 10

	// StreamBytes is the memory that a Packer or an Unpacker keeps at most.
	StreamBytes = 5 << 18
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// Packer writes the chunks of a stream. It is not safe for concurrent use, and does not have to be closed.
//
// The size of a chunk reveals how much its content resembles earlier content. So never pass secrets to a Packer.
type Packer struct {
	encoder *zstd.Encoder
	out     appender
}

type appender struct{ bytes []byte }

func (a *appender) Write(b []byte) (int, error) {
	a.bytes = append(a.bytes, b...)
	return len(b), nil
}

// NewPacker returns the Packer of a new stream.
func NewPacker() *Packer {
	p := &Packer{}
	var err error
	p.encoder, err = zstd.NewWriter(&p.out,
		zstd.WithEncoderLevel(zstd.SpeedFastest),
		zstd.WithEncoderConcurrency(1), // It then works on the caller's goroutine.
		zstd.WithWindowSize(streamWindowBytes),
		zstd.WithLowerEncoderMem(true),
		zstd.WithEncoderCRC(false),
		zstd.WithAllLitEntropyCompression(true),
	)
	if err != nil {
		panic(err) // The options are constant.
	}
	return p
}

// Append appends a chunk to dst. Its content consists of the parts, and must not be empty. The Unpacker needs each
// chunk, even one that has not shrunk. An error ends the stream.
func (p *Packer) Append(dst []byte, parts ...[]byte) ([]byte, error) {
	size, sum := 0, uint32(0)
	for _, part := range parts {
		size += len(part)
		sum = crc32.Update(sum, castagnoli, part)
	}
	p.out.bytes = binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint32(dst, uint32(size)), sum)
	defer func() { p.out.bytes = nil }()
	for _, part := range parts {
		if _, err := p.encoder.Write(part); err != nil {
			return nil, fmt.Errorf("compress: %w", err)
		}
	}
	if err := p.encoder.Flush(); err != nil {
		return nil, fmt.Errorf("compress: %w", err)
	}
	return p.out.bytes, nil
}

// Unpacker reads the chunks of a stream in their order. It is not safe for concurrent use, and does not have to be closed.
type Unpacker struct {
	decoder *zstd.Decoder
	blocks  bytes.Reader
}

// NewUnpacker returns the Unpacker of a new stream.
func NewUnpacker() *Unpacker {
	u := &Unpacker{}
	var err error
	u.decoder, err = zstd.NewReader(&u.blocks,
		zstd.WithDecoderConcurrency(1), // It then reads a block only when its content is asked for.
		zstd.WithDecoderLowmem(true),
		zstd.WithDecoderMaxWindow(streamWindowBytes),
	)
	if err != nil {
		panic(err) // The options are constant.
	}
	return u
}

// ChunkSize returns the size that a chunk states for its content. If that exceeds limit, the error wraps ErrTooLarge.
func ChunkSize(chunk []byte, limit int) (int, error) {
	if len(chunk) <= chunkHeaderSize || binary.BigEndian.Uint32(chunk) == 0 {
		return 0, errors.New("decompress: the chunk is empty")
	}
	size := int64(binary.BigEndian.Uint32(chunk))
	if size > int64(limit) {
		return 0, fmt.Errorf("%w: it has %d bytes, and the limit is %d", ErrTooLarge, size, limit)
	}
	return int(size), nil
}

// Unpack fills dst with the content of the next chunk. dst must have the size that ChunkSize has returned. An error ends
// the stream.
func (u *Unpacker) Unpack(dst, chunk []byte) error {
	u.blocks.Reset(chunk[chunkHeaderSize:])
	defer u.blocks.Reset(nil)
	// The last read has room for two bytes. It thus finds a surplus in the last block, and does not ask for another block.
	var last [2]byte
	n, err := io.ReadFull(u.decoder, dst[:len(dst)-1])
	if err == nil {
		n, err = u.decoder.Read(last[:])
	}
	if err != nil {
		// The cause is not wrapped, because the end of a chunk must not look like the end of a connection.
		return fmt.Errorf("decompress: %v", err)
	}
	if n != 1 || u.blocks.Len() > 0 {
		return fmt.Errorf("%w: the chunk has more than the %d bytes that it states", ErrTooLarge, len(dst))
	}
	dst[len(dst)-1] = last[0]
	if crc32.Checksum(dst, castagnoli) != binary.BigEndian.Uint32(chunk[4:]) {
		return errors.New("decompress: the checksum of the chunk is wrong")
	}
	return nil
}
