// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package remoting

import (
	"fmt"
	"math/rand/v2"
	"net"
	"sync"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/testcluster/testrun"
)

// serveOnOneLoop runs a server that reads all connections with one event loop.
func serveOnOneLoop(t *testing.T, h Handler, change func(*Config)) (addr string, s *Server) {
	return serve(t, h, func(c *Config) {
		c.EventLoops = 1
		if change != nil {
			change(c)
		}
	})
}

func TestBlockedHandlerDelaysOnlyItsConnection(t *testing.T) {
	t.Parallel()
	held, release := make(chan struct{}), make(chan struct{})
	addr, _ := serveOnOneLoop(t, handlerFunc(func(x *Exchange) {
		if x.Request.Code == 99 {
			close(held)
			<-release
		}
		echo(x)
	}), nil)
	others := []*peer{dial(t, addr), dial(t, addr)}
	waits := dial(t, addr)
	waits.send(request(t, 99, 1, Binary, "first"))
	<-held
	waits.send(request(t, 1, 2, Binary, "second"))
	for i := range int32(50) {
		for _, p := range others {
			p.send(request(t, 1, i, Binary, "x"))
			if got := p.read(); got.Opaque != i {
				t.Fatalf("answer to %d, want %d", got.Opaque, i)
			}
		}
	}
	late := dial(t, addr)
	late.send(request(t, 1, 7, Binary, "x"))
	late.read()
	waits.silent()
	close(release)
	for want := int32(1); want <= 3; want++ {
		if want == 3 { // the event loop reads the connection again
			waits.send(request(t, 1, 3, Binary, "third"))
		}
		if got := waits.read(); got.Opaque != want {
			t.Fatalf("answer to %d, want %d", got.Opaque, want)
		}
	}
}

// epoll reports only once that the peer has closed the connection. This may happen while the handler blocks.
func TestPeerClosesWhileItsHandlerBlocks(t *testing.T) {
	t.Parallel()
	held, release := make(chan struct{}), make(chan struct{})
	closed := make(chan error, 2)
	addr, _ := serveOnOneLoop(t, handlerFunc(func(x *Exchange) {
		if x.Request.Code == 99 {
			close(held)
			<-release
		}
		echo(x)
	}), func(c *Config) { c.ConnClosed = func(_ *Conn, err error) { closed <- err } })
	waits, other := dial(t, addr), dial(t, addr)
	waits.send(request(t, 99, 1, Binary, ""))
	<-held
	waits.send(request(t, 1, 2, Binary, ""))
	if err := waits.Conn.(*net.TCPConn).CloseWrite(); err != nil {
		t.Fatal(err)
	}
	for range 2 { // the event loop has seen that the peer has closed the connection
		other.send(request(t, 1, 1, Binary, ""))
		other.read()
	}
	close(release)
	for want := int32(1); want <= 2; want++ {
		if got := waits.read(); got.Opaque != want {
			t.Fatalf("answer to %d, want %d", got.Opaque, want)
		}
	}
	select {
	case err := <-closed:
		if err != nil {
			t.Error(err)
		}
	case <-time.After(patience):
		t.Fatal("the connection is still open")
	}
}

// A request is answered if the peer closes its side after it, or sends malformed bytes after it.
func TestResponsesBeforeClose(t *testing.T) {
	t.Parallel()
	addr, _ := serveOnOneLoop(t, handlerFunc(echo), nil)
	for i := range 200 {
		p := dial(t, addr)
		b := request(t, 1, 7, Binary, "x")
		if i%2 == 0 {
			p.send(b)
			if err := p.Conn.(*net.TCPConn).CloseWrite(); err != nil {
				t.Fatal(err)
			}
		} else {
			p.send(append(b, 0xFF, 0xFF, 0xFF, 0xFF))
		}
		if got := p.read(); got.Opaque != 7 {
			t.Fatalf("answer to %d", got.Opaque)
		}
		p.rest()
	}
}

func TestBlockedCommitDelaysOnlyItsRound(t *testing.T) {
	t.Parallel()
	held, release := make(chan struct{}), make(chan struct{})
	var once sync.Once
	addr, _ := serveOnOneLoop(t, handlerFunc(echo), func(c *Config) {
		c.AfterBatch = func() {
			first := false
			once.Do(func() { first = true })
			if first {
				close(held)
				<-release
			}
		}
	})
	waits, other := dial(t, addr), dial(t, addr)
	waits.send(request(t, 1, 1, Binary, ""))
	<-held
	for i := range int32(50) {
		other.send(request(t, 1, i, Binary, ""))
		if got := other.read(); got.Opaque != i {
			t.Fatalf("answer to %d, want %d", got.Opaque, i)
		}
	}
	waits.silent()
	close(release)
	waits.read()
}

func TestFlushSoon(t *testing.T) {
	t.Parallel()
	replies := make(chan ReplyTo, 1000)
	addr, _ := serveOnOneLoop(t, handlerFunc(func(x *Exchange) { replies <- x.ReplyTo() }), nil)
	peers := make([]*peer, 20)
	for i := range peers {
		peers[i] = dial(t, addr)
	}
	for round := range int32(50) {
		for _, p := range peers {
			p.send(request(t, 1, round, Binary, ""))
		}
		for range peers {
			r := <-replies
			r.Queue(&Command{Body: []byte("body")})
			r.Conn().FlushSoon()
		}
		for _, p := range peers {
			if got := p.read(); got.Opaque != round || string(got.Body) != "body" {
				t.Fatalf("round %d: answer to %d with %q", round, got.Opaque, got.Body)
			}
		}
	}
}

// Many connections with small and large requests, blocking handlers and sudden ends, until the server shuts down.
func TestManyConnectionsOnEventLoops(t *testing.T) {
	t.Parallel()
	addr, s := serve(t, handlerFunc(func(x *Exchange) {
		if x.Request.Code == 2 {
			time.Sleep(6 * time.Millisecond)
		}
		x.ReplyTo().Queue(&Command{Body: x.Request.Body})
	}), func(c *Config) { c.EventLoops, c.OutgoingLimit = 2, 256<<10 })
	var clients sync.WaitGroup
	for seed := range uint64(24) {
		clients.Go(func() {
			r := rand.New(rand.NewPCG(seed, 1))
			for range testrun.Cases(4, 12) {
				if err := visit(t, addr, r); err != nil {
					t.Errorf("seed %d: %v", seed, err)
				}
			}
		})
	}
	clients.Wait()
	stays := dial(t, addr)
	stays.send(request(t, 1, 1, Binary, ""))
	stays.read()
	if err := s.Shutdown(bounded(t)); err != nil {
		t.Error(err)
	}
	if n := s.Conns(); n > 0 {
		t.Errorf("%d connections left", n)
	}
}

// visit opens a connection, sends batches of requests with random sizes, checks the order of the responses, and sometimes ends
// with an incomplete request.
func visit(t *testing.T, addr string, r *rand.Rand) error {
	p := dial(t, addr)
	defer p.Close()
	for flight := range 6 {
		var batch []byte
		n := 1 + r.IntN(8)
		sizes := make([]int, n)
		for i := range sizes {
			code := int32(1)
			switch r.IntN(40) {
			case 0:
				code = 2
			case 1:
				sizes[i] = r.IntN(400 << 10)
			default:
				sizes[i] = r.IntN(2 << 10)
			}
			batch = append(batch, request(t, code, int32(i), Binary, string(make([]byte, sizes[i])))...)
		}
		sent := make(chan error, 1)
		go func() { _, err := p.Write(batch); sent <- err }()
		for i, size := range sizes {
			if got := p.read(); got.Opaque != int32(i) || len(got.Body) != size {
				return fmt.Errorf("flight %d: answer to %d with %d bytes, want %d with %d", flight, got.Opaque, len(got.Body), i, size)
			}
		}
		if err := <-sent; err != nil {
			return err
		}
	}
	if r.IntN(2) == 0 {
		b := request(t, 1, 1, Binary, "cut off")
		p.send(b[:r.IntN(len(b))])
	}
	return nil
}

func TestEventLoopsFrom(t *testing.T) {
	t.Parallel()
	addr, s := serveOnOneLoop(t, handlerFunc(echo), func(c *Config) { c.EventLoopsFrom = 2 })
	for i := range int32(4) {
		p := dial(t, addr)
		p.send(request(t, 1, i, Binary, ""))
		p.read()
	}
	onLoops := 0
	s.Each(func(c *Conn) {
		if _, ok := c.nc.(*loopConn); ok {
			onLoops++
		}
	})
	if onLoops != 2 {
		t.Errorf("%d of 4 connections are on the loop, want those from the third on", onLoops)
	}
}
