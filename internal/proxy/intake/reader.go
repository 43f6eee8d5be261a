// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package intake

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"io"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/encoding"
	_ "google.golang.org/grpc/encoding/gzip" // for clients that compress their calls
	"google.golang.org/grpc/mem"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"github.com/goddard-mq/goddard/internal/budget"
	"github.com/goddard-mq/goddard/internal/budget/metered"
)

const (
	pieceBytes   = 1 << 20  // read at a time; the client may send so much without waiting
	discardBytes = 64 << 10 // likewise, of a refused request
	firstBuffer  = 32 << 10 // bytes, for a decompressed request
)

// source has the methods with which package grpc reads from the stream of a call. They are not part of grpc.ServerTransportStream:
// if another version of that package changes them, every test that makes a call fails.
type source interface {
	ReadMessageHeader(header []byte) error
	Read(n int) (mem.BufferSlice, error)
	RecvCompress() string
}

// Reader reads the requests of one call, in place of grpc.ServerStream.RecvMsg. Its methods must not be called concurrently.
type Reader struct {
	limits *Limits
	kind   Kind
	conn   *metered.Conn
	memory budget.Reservation
	source source
	header [5]byte // 1 if the request is compressed, and its size
	held   int     // bytes
}

// Reader returns the reader of the call with a context. The caller must call Release.
func (l *Limits) Reader(call context.Context, conn *metered.Conn, kind Kind) *Reader {
	return &Reader{limits: l, kind: kind, conn: conn, memory: conn.Reservation(), source: grpc.ServerTransportStreamFromContext(call).(source)}
}

// Next releases the current request and blocks until the next one begins. It returns io.EOF if the client sends no more.
func (r *Reader) Next() error {
	r.Release()
	if err := r.source.ReadMessageHeader(r.header[:]); err != nil {
		return err
	}
	if r.size() > int64(r.limits.RequestBytes) {
		return r.tooLarge()
	}
	return nil
}

func (r *Reader) size() int64      { return int64(binary.BigEndian.Uint32(r.header[1:])) }
func (r *Reader) compressed() bool { return r.header[0] != 0 }

// Small reports whether the request that Next has found has at most 2 KiB.
func (r *Reader) Small() bool { return r.size() <= 2<<10 && !r.compressed() }

func (r *Reader) tooLarge() error {
	return status.Errorf(codes.ResourceExhausted, "the request has more than %d bytes: send fewer messages in one call", r.limits.RequestBytes)
}

func malformed(err error) error {
	return status.Errorf(codes.Internal, "the request cannot be decoded: %v", err)
}

// Decode reads the request that Next has found. The error is that of Reserve, ErrEntries, or an error that ends the call. The encoded request
// is garbage once it is decoded, so both share one reservation.
func (r *Reader) Decode(ctx context.Context, req proto.Message) error {
	size := int(r.size())
	if err := r.Reserve(ctx, size+usualOverhead); err != nil {
		return err
	}
	var encoded []byte
	for len(encoded) < size {
		r.conn.Await()
		piece, err := r.source.Read(min(size-len(encoded), pieceBytes))
		if r.conn.EndAwait(); errors.Is(err, io.EOF) {
			return malformed(io.ErrUnexpectedEOF)
		}
		if err != nil {
			return err
		}
		if len(piece) == 1 && piece.Len() == size { // most requests need no copy
			err = r.unmarshal(ctx, piece[0].ReadOnlyData(), req)
			piece.Free()
			return err
		}
		if encoded == nil {
			encoded = make([]byte, 0, size)
		}
		encoded = encoded[:len(encoded)+piece.CopyTo(encoded[len(encoded):size])]
		piece.Free()
	}
	return r.unmarshal(ctx, encoded, req)
}

// grow returns a buffer with room for another byte, and a capacity of at most limit.
func (r *Reader) grow(ctx context.Context, buffer []byte, limit int) ([]byte, error) {
	if len(buffer) < cap(buffer) {
		return buffer, nil
	}
	size := min(max(4*cap(buffer), firstBuffer), limit)
	if err := r.Reserve(ctx, size); err != nil {
		return nil, err
	}
	defer r.free(cap(buffer))
	return append(make([]byte, 0, size), buffer...), nil
}

func (r *Reader) unmarshal(ctx context.Context, encoded []byte, req proto.Message) (err error) {
	if r.compressed() {
		if encoded, err = r.decompress(ctx, encoded); err != nil {
			return err
		}
		r.free(int(r.size()) + cap(encoded) - len(encoded))
	}
	// Try the fast decoder for a small send with one message. It needs so little memory that the estimate below can be
	// skipped (see maxUsualEntries).
	if send, ok := req.(*pb.SendMessageRequest); ok && decodeUsualSend(encoded, send) {
		return nil
	}
	var c census
	if err := c.count(encoded, req.ProtoReflect().Descriptor(), 0); err != nil {
		return err
	}
	if err := r.Reserve(ctx, max(c.overhead()-usualOverhead, 0)); err != nil {
		return err
	}
	if err := proto.Unmarshal(encoded, req); err != nil {
		return malformed(err)
	}
	return nil
}

func (r *Reader) decompress(ctx context.Context, packed []byte) (plain []byte, err error) {
	compressor := encoding.GetCompressor(r.source.RecvCompress())
	if compressor == nil {
		return nil, malformed(errors.New("it is compressed, but the call has no grpc-encoding"))
	}
	from, err := compressor.Decompress(bytes.NewReader(packed))
	for n := 0; err == nil; {
		if plain, err = r.grow(ctx, plain, r.limits.RequestBytes+1); err != nil {
			return nil, err
		}
		n, err = from.Read(plain[len(plain):cap(plain)])
		if plain = plain[:len(plain)+n]; len(plain) > r.limits.RequestBytes {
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
	r.conn.Await()
	defer r.conn.EndAwait()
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
	for range r.limits.RequestBytes/discardBytes + 2 {
		chunk, err := r.source.Read(discardBytes)
		if err != nil {
			return
		}
		chunk.Free()
	}
}
