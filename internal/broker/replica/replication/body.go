// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package replication

import (
	"encoding/binary"
	"fmt"
	"slices"
	"time"
)

// readRecords reads a body, and adds its bytes of the log to records. It sets the size in h to their number.
func (r *receiver) readRecords(h *frameHeader) error {
	if h.compressed {
		return r.readPacked(h)
	}
	if err := r.readSummaries(h); err != nil {
		return err
	}
	return r.readBody(r.extend(h.size))
}

// readSummaries reads the summaries at the start of a body, if it has any. It subtracts them from the size in h.
func (r *receiver) readSummaries(h *frameHeader) error {
	if !h.summarized {
		return nil
	}
	var header [summariesHeaderSize]byte
	if err := r.readBody(header[:]); err != nil {
		return err
	}
	h.size -= len(header)
	size := int(int32(binary.BigEndian.Uint32(header[:])))
	if size < 0 || size >= h.size {
		return fmt.Errorf("the master sends %d bytes of summaries in a body of %d", size, h.size)
	}
	h.size -= size
	n := len(r.summaries)
	r.summaries = slices.Grow(r.summaries, size)[:n+size]
	return r.readBody(r.summaries[n:])
}

// extend adds n bytes to the end of records, and returns them. They are in the log's own memory if possible.
func (r *receiver) extend(n int) []byte {
	if n == 0 {
		return nil
	}
	size := len(r.records) + n
	buffer := r.f.o.Log.Buffer(r.records, size)
	if buffer == nil {
		r.large = slices.Grow(r.large[:0], size)
		buffer = r.large[:size]
		copy(buffer, r.records)
	}
	r.records = buffer
	return buffer[size-n:]
}

// readBody reads the body of a frame into b. On a slow network, this can take longer than Timing.Idle. So the timeout
// begins again with each part that arrives. readBody also repeats the last report meanwhile, because the master would
// otherwise close the connection.
func (r *receiver) readBody(b []byte) error {
	idle := r.f.o.Timing().Idle
	for len(b) > 0 {
		now := time.Now()
		if now.Sub(r.reportedAt) > idle/2 {
			if err := r.report(r.reported); err != nil {
				return err
			}
		}
		if r.in.Buffered() == 0 {
			if err := r.conn.SetReadDeadline(now.Add(idle)); err != nil {
				return err
			}
		}
		n, err := r.in.readPart(b)
		b = b[n:]
		if err != nil && len(b) > 0 {
			return receiveError(err)
		}
	}
	return nil
}
