// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package client

import (
	"bytes"
	"context"
	"encoding/binary"
	"time"

	"github.com/goddard-mq/goddard/internal/transport/remoting"
)

// recordBlock is a copy of consecutive records of a response. Their messages point into it, which saves an allocation
// for each message.
type recordBlock struct {
	bytes   []byte
	records int
}

// A message that the application keeps also keeps the other messages of its block in memory, so blocks are small. A
// record that exceeds maxBlockBytes has a block of its own. The documentation of Received states these limits.
const (
	maxBlockRecords = 16
	maxBlockBytes   = 32 << 10
)

// copyBlocks returns a copy of the records in the body of a response. If a record states an impossible size, the rest
// of the body counts as one record, and decoding it reports the damage.
func copyBlocks(body []byte) []recordBlock {
	var blocks []recordBlock
	for len(body) > 0 {
		size := recordSize(body)
		records := 1
		for size < len(body) && records < maxBlockRecords {
			next := recordSize(body[size:])
			if size+next > maxBlockBytes {
				break
			}
			size += next
			records++
		}
		blocks = append(blocks, recordBlock{bytes: bytes.Clone(body[:size]), records: records})
		body = body[size:]
	}
	return blocks
}

// recordSize returns the size that the first record of b states, or len(b) if that size is impossible.
func recordSize(b []byte) int {
	if len(b) >= 4 {
		if size := int64(binary.BigEndian.Uint32(b)); size > 0 && size < int64(len(b)) {
			return int(size)
		}
	}
	return len(b)
}

// pullBlocks tries to send a pull request on an existing connection to addr, and waits for the response. It copies the
// body of the response straight from the connection's buffer into the returned blocks, and leaves t.resp.Body empty.
//
// The result t records whether the request was sent, and holds the response or the error. pullBlocks never connects or
// retries, so the caller must pass t to finishTrip.
func (s *session) pullBlocks(ctx context.Context, deadline time.Time, addr string, req *remoting.Command) (t trip, blocks []recordBlock) {
	conn := s.conns.Current(addr)
	if conn == nil || ctx.Err() != nil {
		return trip{addr: addr}, nil
	}
	t = trip{addr: addr, conn: conn, begin: time.Now(), received: conn.Received()}
	answered := make(chan struct{})
	id, err := conn.Begin(s.cfg.credentials.sign(req), deadline, func(resp *remoting.Command, err error) {
		defer close(answered)
		if t.err = err; err != nil {
			return
		}
		blocks = copyBlocks(resp.Body)
		head := *resp
		head.Body = nil
		t.resp = head.Clone()
	})
	if err != nil {
		return trip{addr: addr}, nil
	}
	conn.Flush()
	select {
	case <-answered:
	case <-ctx.Done():
		conn.Cancel(id, ctx.Err())
		<-answered
	}
	return t, blocks
}
