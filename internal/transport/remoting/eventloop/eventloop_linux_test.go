// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package eventloop

import (
	"net"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"go.uber.org/goleak"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

const patience = time.Minute

// echoConn returns each byte that it reads when it is flushed. It detaches after a zero byte or when it is interrupted.
type echoConn struct {
	t        *testing.T
	sock     net.Conn
	raw      syscall.RawConn
	stop     atomic.Bool
	out      []byte
	detached chan error
}

func (c *echoConn) HandleInput(bool) (r Result) {
	if c.stop.Load() {
		return Result{Detach: true}
	}
	b := make([]byte, 100)
	err := c.raw.Read(func(fd uintptr) bool {
		r.Bytes, _ = syscall.Read(int(fd), b)
		r.Bytes = max(r.Bytes, 0)
		return true
	})
	if err != nil {
		c.t.Error(err)
	}
	r.Handled = r.Bytes > 0
	c.out = append(c.out, b[:r.Bytes]...)
	r.Detach = r.Handled && b[r.Bytes-1] == 0
	return r
}

func (c *echoConn) Flush() {
	out := c.out
	c.out = nil
	if err := c.raw.Write(func(fd uintptr) bool {
		_, _ = syscall.Write(int(fd), out)
		return true
	}); err != nil {
		c.t.Error(err)
	}
}

func (c *echoConn) Detached(err error) { c.detached <- err }

func (c *echoConn) waitDetached() {
	c.t.Helper()
	select {
	case err := <-c.detached:
		if err != nil {
			c.t.Error(err)
		}
	case <-time.After(patience):
		c.t.Fatal("not detached")
	}
}

// connect returns both ends of a connection, one of them as an echoConn.
func connect(t *testing.T) (net.Conn, *echoConn) {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	client, err := net.Dial("tcp", l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	server, err := l.Accept()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _, _ = client.Close(), server.Close() })
	_ = client.SetDeadline(time.Now().Add(patience))
	raw, err := server.(*net.TCPConn).SyscallConn()
	if err != nil {
		t.Fatal(err)
	}
	return client, &echoConn{t: t, sock: server, raw: raw, detached: make(chan error, 1)}
}

func start(t *testing.T, commit func()) *Group {
	t.Helper()
	g, err := Start(1, commit)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(g.Close)
	return g
}

func exchange(t *testing.T, c net.Conn, b byte) {
	t.Helper()
	if _, err := c.Write([]byte{b}); err != nil {
		t.Fatal(err)
	}
	var got [1]byte
	if _, err := c.Read(got[:]); err != nil || got[0] != b {
		t.Fatalf("got %d and %v, want %d", got[0], err, b)
	}
}

func TestMonitorSleepsWithoutWork(t *testing.T) {
	t.Parallel()
	var commits atomic.Int32
	g := start(t, func() { commits.Add(1) })
	client, conn := connect(t)
	if err := g.NewHandle(conn, conn.raw).Watch(); err != nil {
		t.Fatal(err)
	}
	for i := range byte(3) {
		exchange(t, client, i+1)
		for end := time.Now().Add(patience); g.monitoring.Load(); time.Sleep(time.Millisecond) {
			if time.Now().After(end) {
				t.Fatal("the monitor does not sleep")
			}
		}
	}
	if n := commits.Load(); n != 3 {
		t.Errorf("%d commits for 3 rounds", n)
	}
	if _, err := client.Write([]byte{0}); err != nil {
		t.Fatal(err)
	}
	conn.waitDetached()
}

func TestInterrupt(t *testing.T) {
	t.Parallel()
	g := start(t, nil)
	for _, before := range []bool{true, false} {
		_, conn := connect(t)
		h := g.NewHandle(conn, conn.raw)
		interrupt := func() {
			conn.stop.Store(true)
			h.Interrupt()
		}
		if before {
			interrupt()
		}
		if err := h.Watch(); err != nil {
			t.Fatal(err)
		}
		if !before {
			interrupt()
		}
		conn.waitDetached()
		h.Interrupt() // has no effect any more
		h.FlushSoon()
	}
}

func TestWatchClosedSocket(t *testing.T) {
	t.Parallel()
	g := start(t, nil)
	_, conn := connect(t)
	_ = conn.sock.Close()
	if err := g.NewHandle(conn, conn.raw).Watch(); err == nil {
		t.Error("watching a closed socket succeeded")
	}
}
