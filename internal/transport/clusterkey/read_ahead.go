// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package clusterkey

import (
	"bytes"
	"net"
	"sync"
)

// readAhead receives in a goroutine of its own, so that data is decrypted while the caller handles earlier data. Read returns all that has
// arrived. That of tls.Conn returns at most 16 KiB, so a follower would sync each small write of its master alone.
type readAhead struct {
	net.Conn
	ended chan struct{} // closed when the goroutine has ended

	mu       sync.Mutex
	changed  sync.Cond
	received bytes.Buffer
	err      error // after received
	closed   bool
}

// maxAhead is the number of received bytes from which on the goroutine waits for the caller.
const maxAhead = 1 << 20

func newReadAhead(conn net.Conn) *readAhead {
	r := &readAhead{Conn: conn, ended: make(chan struct{})}
	r.changed.L = &r.mu
	go r.receive()
	return r
}

func (r *readAhead) receive() {
	defer close(r.ended)
	b := make([]byte, 16<<10) // the largest record of TLS
	for {
		n, err := r.Conn.Read(b)
		r.mu.Lock()
		for r.received.Len() >= maxAhead && !r.closed {
			r.changed.Wait()
		}
		r.received.Write(b[:n])
		r.err = err
		r.changed.Broadcast()
		r.mu.Unlock()
		if err != nil {
			return
		}
	}
}

// Read implements io.Reader.
func (r *readAhead) Read(b []byte) (int, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for r.received.Len() == 0 && r.err == nil {
		r.changed.Wait()
	}
	if r.received.Len() == 0 {
		return 0, r.err
	}
	r.changed.Broadcast()
	return r.received.Read(b)
}

// Close closes the connection and ends the goroutine.
func (r *readAhead) Close() error {
	err := r.Conn.Close()
	r.mu.Lock()
	r.closed = true
	r.changed.Broadcast()
	r.mu.Unlock()
	<-r.ended
	return err
}
