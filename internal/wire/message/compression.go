// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package message

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"sync"
	"time"

	"github.com/klauspost/compress/zlib"
	"github.com/klauspost/compress/zstd"
	"github.com/pierrec/lz4/v4"
)

// DefaultMaxDecompressed is the default limit for decompressed bodies, in bytes. Uncompressed bodies have at most 16 MiB, the
// limit of a frame, and 4 MiB by default.
const DefaultMaxDecompressed = 32 << 20

// ErrTooLarge is the error of Decompress for a body that exceeds the limit.
var ErrTooLarge = errors.New("decompressed body exceeds the limit")

// zlibLevel is the level that RocketMQ's clients use.
const zlibLevel = 5

// zstdWindow limits the window that the streaming decoder allocates for a frame. It is that of level 20 of the reference encoder.
const zstdWindow = 32 << 20

// Decompress returns the decompressed body of a message. sysFlag defines the format: zlib, LZ4 frames, Zstandard or none.
// limit is the maximum size of the result in bytes. Sizes stated in the compressed data are not trusted.
func Decompress(body []byte, sysFlag int32, limit int) ([]byte, error) {
	if sysFlag&FlagCompressed == 0 {
		return body, nil
	}
	if len(body) == 0 {
		return nil, errors.New("decompress body: it is empty")
	}
	var out []byte
	var err error
	name := "zlib"
	switch sysFlag & CompressionMask {
	case 0, CompressionZlib:
		out, err = unpack(&zlibReaders, body, limit)
	case CompressionLZ4:
		name = "lz4"
		out, err = unpack(&lz4Readers, body, limit)
	case CompressionZstd:
		name = "zstd"
		if out, err = unpack(&zstdReaders, body, limit); errors.Is(err, zstd.ErrWindowSizeExceeded) {
			out, err = unpackWithoutWindow(body, limit)
		}
	default:
		return nil, fmt.Errorf("unknown compression type %d", sysFlag&CompressionMask>>8)
	}
	if err != nil {
		return nil, fmt.Errorf("decompress %s body of %d bytes: %w", name, len(body), err)
	}
	return out, nil
}

// resetReader is a reusable decoder.
type resetReader interface {
	io.Reader
	Reset(io.Reader) error
}

// unpooled is a decoder that is used only once.
type unpooled struct{ resetReader }

// inBubble reports whether the caller runs in a bubble of testing/synctest, whose clock has no monotonic reading.
func inBubble() bool {
	now := time.Now()
	return now == now.Round(0)
}

func unpack(pool *sync.Pool, body []byte, limit int) ([]byte, error) {
	r := pool.Get().(resetReader)
	if err := r.Reset(bytes.NewReader(body)); err != nil {
		return nil, err // the decoder is not reused: its state is unknown
	}
	out, err := readUpTo(r, limit, 4*len(body))
	if err != nil {
		return nil, err
	}
	_ = r.Reset(bytes.NewReader(nil)) // releases the body; fails because there is no data
	if _, once := r.(unpooled); !once {
		pool.Put(r)
	}
	return out, nil
}

// unpackWithoutWindow decompresses Zstandard frames that declare a large window, as levels 21 and 22 do even for a small body. The
// result serves as the window, so the memory depends only on limit.
func unpackWithoutWindow(body []byte, limit int) ([]byte, error) {
	const largestWindow = 2 << 30 // that the reference encoder writes
	d, err := zstd.NewReader(nil, zstd.WithDecoderConcurrency(1), zstd.WithDecoderLowmem(true), zstd.WithDecoderMaxWindow(largestWindow),
		zstd.WithDecoderMaxMemory(largestWindow), zstd.WithDecodeAllCapLimit(true))
	if err != nil {
		return nil, err
	}
	defer d.Close()
	// The decoder has several errors for a full buffer. So the buffer has room for one more block, and the length of the result decides.
	const block = 128 << 10
	for size := min(max(4*len(body), block), limit); ; size = min(4*size, limit) {
		out, err := d.DecodeAll(body, make([]byte, 0, size+block+64))
		switch {
		case err == nil && len(out) <= limit:
			return bytes.Clone(out), nil // without the unused part of the buffer
		case len(out) <= size && !errors.Is(err, zstd.ErrDecoderSizeExceeded):
			return nil, err
		case size == limit:
			return nil, fmt.Errorf("%w of %d bytes", ErrTooLarge, limit)
		}
	}
}

// readUpTo reads all of r. The buffer has about size bytes at first, and never more than limit+1.
func readUpTo(r io.Reader, limit, size int) ([]byte, error) {
	out := make([]byte, 0, min(max(size, 512), limit+1))
	for {
		n, err := r.Read(out[len(out):cap(out)])
		out = out[:len(out)+n]
		switch {
		case len(out) > limit:
			return nil, fmt.Errorf("%w of %d bytes", ErrTooLarge, limit)
		case errors.Is(err, io.EOF):
			return out, nil
		case err != nil:
			return nil, err
		case len(out) == cap(out):
			out = append(make([]byte, 0, min(2*cap(out), limit+1)), out...)
		}
	}
}

var (
	zlibReaders = sync.Pool{New: func() any { return new(zlibReader) }}
	lz4Readers  = sync.Pool{New: func() any { return lz4Reader{lz4.NewReader(nil)} }}
	zstdReaders = sync.Pool{New: func() any {
		d, err := zstd.NewReader(nil, zstd.WithDecoderConcurrency(1), zstd.WithDecoderLowmem(true), zstd.WithDecoderMaxWindow(zstdWindow))
		if err != nil {
			panic(err) // options are constant
		}
		if inBubble() { // the decoder has a channel, whose use outside this bubble would end the process
			return unpooled{d}
		}
		return d
	}}
)

// zlibReader creates its decoder with the first body, because zlib.NewReader reads the header immediately.
type zlibReader struct{ r io.ReadCloser }

func (z *zlibReader) Reset(src io.Reader) (err error) {
	if z.r != nil {
		return z.r.(zlib.Resetter).Reset(src, nil)
	}
	z.r, err = zlib.NewReader(src)
	return err
}

func (z *zlibReader) Read(p []byte) (int, error) { return z.r.Read(p) }

type lz4Reader struct{ *lz4.Reader }

func (l lz4Reader) Reset(src io.Reader) error {
	l.Reader.Reset(src)
	return nil
}

// resetWriter is a reusable encoder.
type resetWriter interface {
	io.WriteCloser
	Reset(io.Writer)
}

var (
	zlibWriters = sync.Pool{New: func() any {
		w, err := zlib.NewWriterLevel(nil, zlibLevel)
		if err != nil {
			panic(err) // the level is constant
		}
		return w
	}}
	lz4Writers  = sync.Pool{New: func() any { return lz4.NewWriter(nil) }}
	zstdWriters = sync.Pool{New: func() any {
		w, err := zstd.NewWriter(nil, zstd.WithEncoderConcurrency(1), zstd.WithLowerEncoderMem(true))
		if err != nil {
			panic(err) // options are constant
		}
		return w
	}}
)

// Compress compresses a body in one of the formats in CompressionMask. All clients can read CompressionZlib, the others
// those since 5.0. The sysFlag of the message must have FlagCompressed and the format.
func Compress(body []byte, format int32) ([]byte, error) {
	pool := &zlibWriters
	switch format {
	case CompressionLZ4:
		pool = &lz4Writers
	case CompressionZstd:
		pool = &zstdWriters
	}
	var out bytes.Buffer
	w := pool.Get().(resetWriter)
	defer pool.Put(w)
	w.Reset(&out)
	if _, err := w.Write(body); err != nil {
		return nil, fmt.Errorf("compress body of %d bytes: %w", len(body), err)
	}
	if err := w.Close(); err != nil {
		return nil, fmt.Errorf("compress body of %d bytes: %w", len(body), err)
	}
	return out.Bytes(), nil
}
