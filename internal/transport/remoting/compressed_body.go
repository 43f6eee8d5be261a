// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package remoting

import (
	"bytes"
	"encoding/binary"
	"fmt"

	"github.com/goddard-mq/goddard/internal/compression"
	"github.com/goddard-mq/goddard/internal/wire/header"
)

const (
	// minCompressedBytes is the size of the smallest body that is compressed. Smaller ones have too few repetitions.
	minCompressedBytes = 2 << 10
	// plainSizeBytes is the length of the number with which a compressed body begins.
	plainSizeBytes = 4
)

// sendCompressed copies a response, and starts a goroutine that compresses and sends the copy. So neither the reader nor
// other responses wait for an encoder. If it returns false, the caller must send the response as it is.
func (c *Conn) sendCompressed(resp *Command, m meta) bool {
	size := resp.BodyLen()
	if size < minCompressedBytes || size > c.cfg.MaxFrameBytes-headerBytes {
		return false
	}
	memory := 2 * blockSize(size) // The copy and the result each need a block.
	if !c.compression.gauge.Try(size) || !c.Account().TryReserve(memory) {
		c.cfg.Compression.count(size, size)
		return false
	}
	plain := borrow(size)
	own, err := copyResponse(resp, plain.mem[:size])
	if err != nil || !c.out.beginCompression(size) { // The caller's write reports both.
		plain.release()
		c.Account().Release(memory)
		return false
	}
	go func() {
		defer c.out.writer.Done()
		defer c.Account().Release(memory)
		defer plain.release()
		c.compressAndWrite(own, m)
	}()
	return true
}

// copyResponse returns a copy of resp that stays valid. Its body is in the given memory, also if it was in a file.
func copyResponse(resp *Command, body []byte) (*Command, error) {
	head := Command{Code: resp.Code, Remark: resp.Remark, Fields: resp.Fields, EmptyFields: resp.EmptyFields}
	if resp.Header != nil {
		head.Fields = append(header.Collect(resp.Header), resp.Fields...)
	}
	own := head.Clone()
	own.Body = body
	if resp.File != nil {
		return own, resp.File.ReadEnd(body)
	}
	copy(body, resp.Body)
	return own, nil
}

// beginCompression counts a body as pending, so that the limits on unsent bytes apply while it waits for an encoder. If
// it returns true, the caller must call endCompression and then writer.Done.
func (o *outgoing) beginCompression(size int) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.closed || o.pending.Load()+int64(size) > int64(o.conn.cfg.hardLimit()) {
		return false
	}
	o.pending.Add(int64(size))
	o.writer.Add(1)
	return true
}

func (o *outgoing) endCompression(size int) {
	o.pending.Add(-int64(size))
	o.wake()
}

// compressAndWrite sends a response. Its body stays plain if it does not shrink.
func (c *Conn) compressAndWrite(resp *Command, m meta) {
	size := len(resp.Body)
	packed := borrow(size)
	defer packed.release()
	body, _ := compression.Append(binary.BigEndian.AppendUint32(packed.mem[:0], uint32(size)), resp.Body)
	if len(body) < size {
		resp.Body = body
		m.flag |= flagCompressed
	}
	c.compression.gauge.Record(size, len(resp.Body))
	c.cfg.Compression.count(size, len(resp.Body))
	c.out.endCompression(size)
	c.respond(resp, m, true)
}

// isCompressed reports whether a received response has a compressed body. Without an agreement, the flag means nothing.
func (c *Conn) isCompressed(resp *Command) bool {
	return resp.Flag&flagCompressed != 0 && c.compression.next.Load() == flagAsk
}

// plainSize returns the size that a compressed body states. Only the beginning of the body is needed.
func plainSize(body []byte, limit int) (int, error) {
	if len(body) < plainSizeBytes {
		return 0, badFrame("compressed body without a size")
	}
	size := int64(binary.BigEndian.Uint32(body))
	if size > int64(limit) {
		return 0, badFrame(fmt.Sprintf("compressed body of %d bytes, limit %d", size, limit))
	}
	return int(size), nil
}

// unpackBody returns the content of a compressed body in new memory. The error is a *FrameError.
func unpackBody(body []byte, limit int) ([]byte, error) {
	size, err := plainSize(body, limit)
	if err != nil {
		return nil, err
	}
	plain, err := compression.Decompress(body[plainSizeBytes:], size)
	if err != nil {
		return nil, badFrame(err.Error())
	}
	if len(plain) != size {
		return nil, badFrame(fmt.Sprintf("compressed body of %d bytes that states %d", len(plain), size))
	}
	return plain, nil
}

// unpack returns a response like resp with a plain body. If the body is invalid, it closes the connection.
func (c *Conn) unpack(resp *Command) (*Command, error) {
	body, err := unpackBody(resp.Body, c.cfg.MaxFrameBytes)
	if err != nil {
		c.shut(err)
		return nil, fmt.Errorf("%w: %w", c.closedError(), err)
	}
	head := *resp
	head.Flag &^= flagCompressed
	head.Body = nil
	plain := head.Clone()
	plain.Body = body
	return plain, nil
}

// answerUnpacked passes a compressed response to a callback. On a relay connection, the plain body counts in the account
// of the client, so the reader may wait for memory.
func (c *Conn) answerUnpacked(k call, resp *Command) {
	m := &c.memory
	size, _ := plainSize(resp.Body, c.cfg.MaxFrameBytes) // unpack reports the error.
	if size > minReadBytes && c.in.large == 0 {          // For a large frame, admitLarge has reserved the memory.
		m.countInput(0) // A caller that waits for memory should hold none.
		if m.account.Reserve(connContext{c}, size) != nil {
			k.done(nil, c.closedError())
			return
		}
		m.unpacked = size
	}
	m.count(&m.unpacked, size)
	k.done(c.unpack(resp))
	m.count(&m.unpacked, 0)
	c.endBatch() // One read can bring many such responses, and a relay must keep pace with its client after each.
}

// plainSizeOfLarge returns the size of the plain body if the incomplete frame with a head is compressed, otherwise 0.
func (c *Conn) plainSizeOfLarge(head []byte) int {
	var resp Command
	if head == nil || c.compression.next.Load() != flagAsk {
		return 0
	}
	if DecodeFrame(&resp, bytes.Clone(head)) != nil || !c.isCompressed(&resp) {
		return 0
	}
	size, _ := plainSize(c.in.unread()[lengthBytes+len(head):], c.cfg.MaxFrameBytes) // unpack reports the error.
	return size
}
