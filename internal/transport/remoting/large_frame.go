// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package remoting

// A frame that does not fit into the read buffer of an accepted connection is large. The reader reserves memory for the whole frame before it
// reads on, so frames that have begun can always be completed.

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"time"

	"github.com/goddard-mq/goddard/internal/budget"
)

// MemoryWait is how long a request waits for memory before it is refused. It leaves half of the clients' timeout of 3 s for the request itself.
const MemoryWait = 1500 * time.Millisecond

// overdueWait is how long the large request of a client waits in all, while other requests get memory. A refused frame has to be read, too, and
// its sender repeats it at once, so early refusals would take the network and the processors from the requests that succeed.
const overdueWait = 10 * time.Second

// errLargeFrame means that the reader has to call admitLarge, which blocks.
var errLargeFrame = errors.New("large frame")

// ControlHandler is a Handler that lets some large requests use the reserve of the memory budget.
type ControlHandler interface {
	// IsControl reports whether requests with a code may use the reserve.
	IsControl(code int32) bool
}

// largeFrame returns the size of the incomplete frame if it has filled the buffer and is large, otherwise 0. head is the frame without length word
// and body, or nil if the header is large, too.
func (in *incoming) largeFrame() (size int, head []byte) {
	b := in.unread()
	if in.large > 0 || len(b) < max(in.capacity(), prefixBytes) {
		return 0, nil
	}
	if end := prefixBytes + int(binary.BigEndian.Uint32(b[lengthBytes:])&maxHeaderBytes); end <= len(b) {
		head = b[lengthBytes:end]
	}
	if size = lengthBytes + int(binary.BigEndian.Uint32(b)); size <= minReadBytes || head == nil && len(b) < minReadBytes {
		return 0, nil
	}
	return size, head
}

// admitLarge gives a large frame its buffer, or refuses the request and has its bytes skipped.
func (c *Conn) admitLarge() error {
	m, in := &c.memory, &c.in
	size, head := in.largeFrame()
	unpacked := c.plainSizeOfLarge(head)
	need := blockSize(size) + unpacked
	m.countInput(0) // the first parts of waiting frames must not use up the memory for which they wait
	if !m.account.TryReserve(need) {
		if reserved, err := c.awaitMemory(need, head); !reserved {
			in.skip = size
			return err
		}
	}
	m.input, m.unpacked = need-unpacked, unpacked
	in.large = size
	in.move(size)
	return nil
}

// awaitMemory waits until it has reserved n bytes for a frame, or refuses the request. A frame whose sender would not learn of a refusal waits
// until the connection ends.
func (c *Conn) awaitMemory(n int, head []byte) (reserved bool, err error) {
	m, x := &c.memory, Exchange{Conn: c}
	if head != nil {
		if err := DecodeFrame(&x.Request, bytes.Clone(head)); err != nil {
			return false, err
		}
	}
	isRequest := head != nil && !x.Request.IsResponse()
	if h, ok := c.handler.(ControlHandler); ok && isRequest && h.IsControl(x.Request.Code) && m.account.TryControl(n) {
		return true, nil
	}
	m.window.NoteWait()
	if c.reserveFrame(x.Context(), n, isRequest && !x.Request.IsOneway()) == nil {
		return true, nil
	}
	if !c.closed.Load() && !c.ignoring {
		c.notePeer(&x.Request)
		c.requests.Add(1)
		x.ReplyTo().Send(&Command{Code: codeSystemBusy, Remark: budget.Refusal})
	}
	return false, nil
}

// reserveFrame waits for n bytes, for a limited time if the frame can be refused.
func (c *Conn) reserveFrame(ctx context.Context, n int, refusable bool) error {
	if !refusable {
		return c.memory.account.Reserve(ctx, n)
	}
	wait := overdueWait
	if len(c.PeerCertificates()) > 0 { // another server: the requests of all its clients wait behind this frame
		wait = MemoryWait
	}
	ctx, cancel := context.WithTimeout(ctx, wait)
	defer cancel()
	return c.memory.account.ReservePatiently(ctx, n, MemoryWait)
}

// endLarge returns the memory of a large frame that was handled.
func (c *Conn) endLarge() {
	in := &c.in
	c.x.clear()
	if rest := len(in.unread()); rest > 0 {
		in.move(max(rest, idleReadBytes))
	} else {
		in.drop()
	}
	in.large = 0
	if c.memory.window.Waited() {
		in.want = idleReadBytes // the next frame will probably wait, too
	}
	c.memory.countInput(0)
	c.memory.count(&c.memory.unpacked, 0)
}
