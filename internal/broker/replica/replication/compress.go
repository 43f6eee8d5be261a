// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package replication

import (
	"errors"
	"slices"
	"sync"

	"github.com/goddard-mq/goddard/internal/budget"
	"github.com/goddard-mq/goddard/internal/compression"
)

// This file compresses the bodies of frames. Only bytes of the log pass through a stream, and the log has no users,
// passwords or keys.

// maxForwardPacked is the most that the goroutine that writes the log compresses itself. Larger parts are left to the
// goroutines of the followers, which work in parallel.
const maxForwardPacked = 16 << 10

// chunkBuffers holds the memory of compressed bodies, so that an idle connection keeps none.
var chunkBuffers = sync.Pool{New: func() any { return new([]byte) }}

// packs reports whether the next n bytes of the log are sent compressed. They are not while the budget has no room for
// the coder, or while compressing saves little.
func (f *follower) packs(n int) bool {
	if !f.compressed {
		return false
	}
	if f.packer == nil && f.m.o.Memory.TryCoder(compression.StreamBytes) {
		f.packer = compression.NewPacker()
	}
	return f.packer != nil && f.gauge.Try(n)
}

// writePacked is like write, but compresses the body.
func (f *follower) writePacked(h frameHeader, body [][]byte, mayWait bool) error {
	buffer := chunkBuffers.Get().(*[]byte)
	defer chunkBuffers.Put(buffer)
	chunk, err := f.packer.Append((*buffer)[:0], body...)
	if err != nil {
		return err
	}
	*buffer = chunk
	f.gauge.Record(h.size, len(chunk))
	if len(chunk) > budget.SmallBytes {
		f.memory.Charge(len(chunk))
		defer f.memory.Release(len(chunk))
	}
	h.size, h.compressed = len(chunk), true
	return f.write(h, [][]byte{chunk}, mayWait)
}

// releasePacker is called after the last frame.
func (f *follower) releasePacker() {
	if f.packer != nil {
		f.packer = nil
		f.m.o.Memory.ReleaseCoder(compression.StreamBytes)
	}
}

// askForCompression requests compressed frames in the handshake, if both sides want them and the budget has room for
// the coder. The caller calls release when the connection has ended.
func (r *receiver) askForCompression(origin Origin) (release func()) {
	o := &r.f.o
	if !o.Compression.Toward(origin.Compression) {
		return func() {}
	}
	if !o.Memory.TryCoder(compression.StreamBytes) {
		o.Logger.Warn("the log is copied uncompressed, because the memory for coders is used up; give the server more memory",
			"master", origin.Addr)
		return func() {}
	}
	r.hello.compressed = true
	r.memory = o.Memory.Open(budget.Peer{Kind: "replication", Addr: origin.Addr})
	return func() {
		r.memory.Close()
		o.Memory.ReleaseCoder(compression.StreamBytes)
	}
}

// readPacked reads a compressed body, and adds its content to records. It sets the size in h to that of the content.
func (r *receiver) readPacked(h *frameHeader) (err error) {
	if !r.hello.compressed {
		return errors.New("the master sends a compressed frame, but was not asked to")
	}
	if r.unpacker == nil {
		r.unpacker = compression.NewUnpacker()
	}
	if h.size > budget.SmallBytes {
		r.memory.Charge(h.size)
		defer r.memory.Release(h.size)
	}
	buffer := chunkBuffers.Get().(*[]byte)
	defer chunkBuffers.Put(buffer)
	*buffer = slices.Grow((*buffer)[:0], h.size)
	chunk := (*buffer)[:h.size]
	if err := r.readBody(chunk); err != nil {
		return err
	}
	if h.size, err = compression.ChunkSize(chunk, maxBody); err != nil {
		return err
	}
	return r.unpacker.Unpack(r.extend(h.size), chunk)
}
