// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package intake

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"io"
	"sync/atomic"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/encoding"
	_ "google.golang.org/grpc/encoding/gzip" // for clients that compress their calls
	"google.golang.org/grpc/mem"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
)

// ErrBusy is returned if other requests have used up the budget.
var ErrBusy = errors.New("the requests in progress need too much memory")

const (
	chunkBytes  = 16 << 10  // read at a time; the size of an HTTP/2 frame
	firstBuffer = 256 << 10 // bytes; a buffer grows as the request arrives, so that an announced size alone reserves nothing
	// freeBytes of each request are not charged, so that large sends cannot keep consumers and heartbeats out.
	freeBytes = 8 << 10
)

// Budget holds the limits of a server, and the memory that its requests use.
type Budget struct {
	RequestBytes int   // of one encoded request
	TotalBytes   int64 // memory of all requests
	used         atomic.Int64
}

// Used returns the bytes that are charged now.
func (b *Budget) Used() int64 { return b.used.Load() }

// source has the methods with which package grpc reads from the stream of a call. They are not part of grpc.ServerTransportStream:
// if another version of that package changes them, every test that makes a call fails.
type source interface {
	ReadMessageHeader(header []byte) error
	Read(n int) (mem.BufferSlice, error)
	RecvCompress() string
}

// Reader reads the requests of one call, in place of grpc.ServerStream.RecvMsg. Its methods must not be called concurrently.
type Reader struct {
	budget *Budget
	source source
	header [5]byte // 1 if the request is compressed, and its size
	held   int     // bytes
}

// Reader returns the reader of the call with a context. The caller must call Release.
func (b *Budget) Reader(call context.Context) *Reader {
	return &Reader{budget: b, source: grpc.ServerTransportStreamFromContext(call).(source)}
}

// Reserve charges more memory to the current request, or returns ErrBusy.
func (r *Reader) Reserve(size int) error {
	more := int64(max(r.held+size, freeBytes) - max(r.held, freeBytes))
	if more > 0 && r.budget.used.Add(more) > r.budget.TotalBytes {
		r.budget.used.Add(-more)
		return ErrBusy
	}
	r.held += size
	return nil
}

func (r *Reader) free(size int) {
	if less := max(r.held, freeBytes) - max(r.held-size, freeBytes); less > 0 {
		r.budget.used.Add(-int64(less))
	}
	r.held -= size
}

// Release returns the memory of the current request to the budget.
func (r *Reader) Release() { r.free(r.held) }

// Next releases the current request and blocks until the next one begins. It returns io.EOF if the client sends no more.
func (r *Reader) Next() error {
	r.Release()
	if err := r.source.ReadMessageHeader(r.header[:]); err != nil {
		return err
	}
	if r.size() > int64(r.budget.RequestBytes) {
		return r.tooLarge()
	}
	return nil
}

func (r *Reader) size() int64      { return int64(binary.BigEndian.Uint32(r.header[1:])) }
func (r *Reader) compressed() bool { return r.header[0] != 0 }

// Small reports whether the request that Next has found has at most 2 KiB.
func (r *Reader) Small() bool { return r.size() <= 2<<10 && !r.compressed() }

func (r *Reader) tooLarge() error {
	return status.Errorf(codes.ResourceExhausted, "the request has more than %d bytes: send fewer messages in one call", r.budget.RequestBytes)
}

func malformed(err error) error {
	return status.Errorf(codes.Internal, "the request cannot be decoded: %v", err)
}

// Decode reads the request that Next has found. The error is ErrBusy, ErrEntries, or an error that ends the call.
func (r *Reader) Decode(req proto.Message) error {
	size := int(r.size())
	var encoded []byte
	for len(encoded) < size {
		chunk, err := r.source.Read(min(size-len(encoded), chunkBytes))
		if errors.Is(err, io.EOF) {
			return malformed(io.ErrUnexpectedEOF)
		}
		if err != nil {
			return err
		}
		if len(chunk) == 1 && chunk.Len() == size { // most requests need no copy
			err = r.unmarshal(chunk[0].ReadOnlyData(), req)
			chunk.Free()
			return err
		}
		if encoded, err = r.grow(encoded, chunk.Len(), size); err == nil {
			encoded = encoded[:len(encoded)+chunk.CopyTo(encoded[len(encoded):cap(encoded)])]
		}
		if chunk.Free(); err != nil {
			return err
		}
	}
	defer r.free(cap(encoded))
	return r.unmarshal(encoded, req)
}

// grow returns a buffer with room for more bytes, and a capacity of at most limit.
func (r *Reader) grow(buffer []byte, more, limit int) ([]byte, error) {
	if len(buffer)+more <= cap(buffer) {
		return buffer, nil
	}
	size := min(max(4*cap(buffer), firstBuffer), limit)
	if err := r.Reserve(size); err != nil {
		return nil, err
	}
	defer r.free(cap(buffer))
	return append(make([]byte, 0, size), buffer...), nil
}

func (r *Reader) unmarshal(encoded []byte, req proto.Message) (err error) {
	if r.compressed() {
		if encoded, err = r.decompress(encoded); err != nil {
			return err
		}
		defer r.free(cap(encoded))
	}
	var c census
	if err := c.count(encoded, req.ProtoReflect().Descriptor(), 0); err != nil {
		return err
	}
	if err := r.Reserve(len(encoded) + c.overhead()); err != nil {
		return err
	}
	if err := proto.Unmarshal(encoded, req); err != nil {
		return malformed(err)
	}
	return nil
}

func (r *Reader) decompress(packed []byte) (plain []byte, err error) {
	compressor := encoding.GetCompressor(r.source.RecvCompress())
	if compressor == nil {
		return nil, malformed(errors.New("it is compressed, but the call has no grpc-encoding"))
	}
	from, err := compressor.Decompress(bytes.NewReader(packed))
	for n := 0; err == nil; {
		if plain, err = r.grow(plain, 1, r.budget.RequestBytes+1); err != nil {
			return nil, err
		}
		n, err = from.Read(plain[len(plain):cap(plain)])
		if plain = plain[:len(plain)+n]; len(plain) > r.budget.RequestBytes {
			return nil, r.tooLarge()
		}
	}
	if !errors.Is(err, io.EOF) {
		return nil, malformed(err)
	}
	return plain, nil
}

// End blocks until the client has closed its side of a call with one request. Further data would stay in memory while the call runs.
func (r *Reader) End() error {
	err := r.source.ReadMessageHeader(r.header[:])
	switch {
	case err == nil:
		return malformed(errors.New("the call has more than one request"))
	case errors.Is(err, io.EOF):
		return nil
	}
	return err
}

// Discard releases the request of a refused call, and reads the rest of it without keeping it. A response before the end of the request
// would reset the stream, and a client or a load balancer might report the reset instead of the refusal.
func (r *Reader) Discard() {
	r.Release()
	for range r.budget.RequestBytes/chunkBytes + 2 {
		chunk, err := r.source.Read(chunkBytes)
		if err != nil {
			return
		}
		chunk.Free()
	}
}
