// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package remoting

import (
	"io"
	"net"
	"syscall"
	"testing"
	"testing/synctest"
)

// pausedConn is a socket whose writes wait after they have begun.
type pausedConn struct {
	syscall.RawConn
	begun, proceed chan struct{}
}

func (c *pausedConn) Write(f func(uintptr) bool) error {
	close(c.begun)
	<-c.proceed
	return c.RawConn.Write(f)
}

// Another goroutine may be writing responses when the reader finds that the peer has closed its side.
func TestCloseDuringAWrite(t *testing.T) {
	t.Parallel()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = l.Close() }()
	p := dial(t, l.Addr().String())
	nc, err := l.Accept()
	if err != nil {
		t.Fatal(err)
	}
	synctest.Test(t, func(*testing.T) {
		raw := &pausedConn{rawConn(nc), make(chan struct{}), make(chan struct{})}
		cfg := DefaultConfig()
		full := cfg.withDefaults()
		c := newConn(nc, raw, nil, full, newWatchdog(full), true, func() {})
		go func() { _ = c.write(&Command{Remark: "answer"}, meta{opaque: 7, flag: FlagResponse}, true) }()
		<-raw.begun
		go c.end(io.EOF)
		synctest.Wait()
		close(raw.proceed)
		<-c.Done()
	})
	if got := p.read(); got.Opaque != 7 {
		t.Errorf("answer to %d", got.Opaque)
	}
}
