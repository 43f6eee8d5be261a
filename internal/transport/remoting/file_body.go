// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package remoting

// FileBody is the body of a response that the kernel can copy from files to a socket. The connection calls SendTo at
// most once, and then ReadEnd for any bytes that were not sent. Both may wait for the disk.
type FileBody interface {
	// Len returns the size of the whole body in bytes.
	Len() int
	// SendTo writes the start of the body to a non-blocking socket, and returns the number of bytes written. It stops
	// when it would have to wait for the peer.
	SendTo(socket uintptr) int
	// ReadEnd fills b with the last len(b) bytes of the body.
	ReadEnd(b []byte) error
}

// BodyLen returns the size of the body, wherever it is.
func (c *Command) BodyLen() int {
	if c.File != nil {
		return c.File.Len()
	}
	return len(c.Body)
}

// SendsFiles reports whether the kernel can copy a FileBody to the connection. It cannot with TLS, or on other systems than Linux.
func (c *Conn) SendsFiles() bool {
	c.out.mu.Lock()
	defer c.out.mu.Unlock()
	return hasSendfile && c.out.raw != nil
}

// writeCopy is write for a command with a FileBody that cannot go to the socket directly, for example because another goroutine writes.
func (c *Conn) writeCopy(cmd *Command, m meta, flush bool) error {
	blk := borrow(cmd.File.Len())
	defer blk.release()
	copied := *cmd
	copied.File, copied.Body = nil, blk.mem[:cmd.File.Len()]
	if err := cmd.File.ReadEnd(copied.Body); err != nil {
		return err
	}
	return c.write(&copied, m, flush)
}

// sendFile is send for a FileBody. It waits for the disk, but not for the peer: what the socket does not accept is copied for the writer goroutine.
func (o *outgoing) sendFile(file FileBody) {
	o.sending = true
	o.nextLocked(nil)
	raw, t, sent := o.raw, &o.cur, 0
	o.mu.Unlock()
	err := raw.Write(func(fd uintptr) bool {
		if o.wrote(writeFirstPart(fd, t.head)); len(t.head) == 0 {
			sent = file.SendTo(fd)
		}
		return true
	})
	o.sent.Add(uint64(sent))
	o.pending.Add(-int64(sent))
	rest := len(t.head) + file.Len() - sent
	if err == nil && rest > 0 {
		blk := borrow(rest)
		err = file.ReadEnd(blk.mem[copy(blk.mem, t.head):rest])
		t.blk.release()
		t.blk, t.head = blk, blk.mem[:rest]
	}
	if err != nil { // the frame cannot be completed
		o.fail(err)
		return
	}
	o.mu.Lock()
	switch {
	case rest > 0:
		o.goWrite()
	case len(o.enc.b) == 0 || o.closed:
		o.stop()
	default:
		t.blk.release()
		o.send(nil)
	}
}
