// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package client

import (
	"context"
	"sync"
	"time"

	"github.com/goddard-mq/goddard/internal/transport/remoting"
)

// pullBuffer is a reusable buffer that holds the body of a pull response until its messages are decoded. Without it,
// each pull would allocate memory twice: for the response, and for the decoded messages.
type pullBuffer struct{ body []byte }

var pullBuffers = sync.Pool{New: func() any { return new(pullBuffer) }}

// pullInto tries to send a pull request on an existing connection to addr, and waits for the response. The body of the
// response is in the returned buffer, which is reused to save an allocation. Without a response, the buffer is nil.
//
// The result t records whether the request was sent, and holds the response or the error. pullInto never connects or
// retries, so the caller must take these steps:
//  1. Pass t to finishTrip, which connects and retries if necessary, and returns the response.
//  2. Decode the response.
//  3. Release the buffer.
func (s *session) pullInto(ctx context.Context, deadline time.Time, addr string, req *remoting.Command) (t trip, buffer *pullBuffer) {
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
		// Take the buffer only now, so that a waiting pull holds none.
		buffer = pullBuffers.Get().(*pullBuffer)
		buffer.body = append(buffer.body[:0], resp.Body...)
		head := *resp
		head.Body = nil
		t.resp = head.Clone()
		t.resp.Body = buffer.body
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
	return t, buffer
}

// release returns the buffer for use by other pulls. b may be nil.
func (b *pullBuffer) release() {
	if b != nil && cap(b.body) <= maxPooledBytes {
		pullBuffers.Put(b)
	}
}
