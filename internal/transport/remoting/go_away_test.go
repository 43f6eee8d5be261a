// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package remoting

import (
	"encoding/binary"
	"errors"
	"net"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/testcluster/testrun"
)

// A request that crosses the announcement of a stop is executed and answered.
func TestRequestDuringAnnouncedStop(t *testing.T) {
	t.Parallel()
	addr, s := serve(t, handlerFunc(echo), nil)
	p := dial(t, addr)
	send := func(opaque int32) {
		frame, err := AppendFrame(nil, &Command{Opaque: opaque, Language: LanguageGo, Version: 513})
		if err != nil {
			t.Fatal(err)
		}
		p.send(frame)
	}
	send(1)
	p.read()
	down := make(chan error, 1)
	go func() { down <- s.Shutdown(bounded(t)) }()
	if got := p.read(); !got.announcesStop() {
		t.Errorf("got %+v, want the announcement", got)
	}
	send(2)
	if got := p.read(); got.Opaque != 2 || got.Code != 0 {
		t.Errorf("got code %d for request %d", got.Code, got.Opaque)
	}
	_ = p.Close()
	if err := <-down; err != nil {
		t.Error(err)
	}
}

// A client closes its connection to a server that stops when the last call is answered. Further calls need a new connection.
func TestClientLeavesServerThatStops(t *testing.T) {
	t.Parallel()
	h := newLater()
	addr, s := serve(t, h, nil)
	cfg := DefaultConfig()
	cfg.Language = LanguageGo
	c := NewClient(nil, nil, cfg)
	defer c.Close()
	old, err := c.Conn(bounded(t), addr)
	if err != nil {
		t.Fatal(err)
	}
	called := make(chan error, 1)
	go func() {
		_, err := old.Call(bounded(t), &Command{})
		called <- err
	}()
	<-h.came
	down := make(chan error, 1)
	go func() { down <- s.Shutdown(bounded(t)) }()
	testrun.Eventually(t, "the client knows that the server stops", func() bool { return c.Current(addr) == nil })
	if _, err := old.Call(bounded(t), &Command{}); !errors.Is(err, ErrNotSent) {
		t.Errorf("another call on the connection: %v", err)
	}
	if _, err := c.Conn(bounded(t), addr); !errors.Is(err, syscall.ECONNREFUSED) {
		t.Errorf("new connection: %v", err)
	}
	h.answer()
	if err := <-called; err != nil {
		t.Errorf("the call before the stop: %v", err)
	}
	if err := <-down; err != nil {
		t.Error(err)
	}
}

// invalidFrame is what outgoing.failPending sends.
const invalidFrame = "\x00\x00\x00\x04\x00\x00\x00\x01"

// Java clients cannot be told about a stop before they send a request. Each request that crosses the stop has a response: it is executed, or the
// client is asked to repeat it elsewhere. Oneway requests are executed, because nobody would repeat them. A Java client that seems to have
// stopped sending may only be paused, so it also gets the invalid frame.
func TestRequestsWhileConnectionIsDrained(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		client   string
		language Language
		version  int32
		second   int32  // response code of a request that is sent after the stop
		last     string // what follows the responses
	}{
		{"it supports GO_AWAY", LanguageJava, goAwayVersion + 1, codeGoAway, invalidFrame},
		{"it does not", LanguageJava, goAwayVersion, 2, invalidFrame},
		{"it is not a Java client", LanguageGo, goAwayVersion, 2, ""},
	} {
		t.Run(c.client, func(t *testing.T) {
			h := newLater()
			var drained atomic.Bool
			addr, s := serve(t, handlerFunc(func(x *Exchange) {
				drained.Store(x.Conn.refusing)
				h.ServeCommand(x)
			}), func(c *Config) { c.holdLimit = time.Minute })
			p := dial(t, addr)
			send := func(number, flag int32) {
				frame, err := AppendFrame(nil, &Command{Code: number, Opaque: number, Flag: flag, Language: c.language, Version: c.version})
				if err != nil {
					t.Fatal(err)
				}
				p.send(frame)
			}
			send(1, 0)
			<-h.came
			down := make(chan error, 1)
			go func() { down <- s.Shutdown(bounded(t)) }()
			conn := s.watchdog.list(nil)[0]
			// conn.draining is set earlier, while the reader still serves requests as usual.
			testrun.Eventually(t, "a oneway request is served while the connection is drained", func() bool {
				send(3, FlagOneway)
				<-h.came
				return drained.Load()
			})
			send(2, 0)
			if c.second != codeGoAway {
				<-h.came
			}
			testrun.Eventually(t, "all requests are read", func() bool { return conn.requests.Load() == 2 })
			h.answer()
			got := map[int32]int32{}
			for range 2 {
				answer := p.read()
				got[answer.Opaque] = answer.Code
			}
			if got[1] != 1 || got[2] != c.second {
				t.Errorf("response codes by request: %v", got)
			}
			if more := p.rest(); string(more) != c.last {
				t.Errorf("then got %q", more)
			}
			_ = p.Close()
			if err := <-down; err != nil {
				t.Error(err)
			}
		})
	}
}

// A Java client that resumes after a pause can write before it reads, so the socket must still be open.
func TestStopWaitsForAPausedJavaClient(t *testing.T) {
	t.Parallel()
	var served atomic.Int32
	addr, s := serve(t, handlerFunc(func(*Exchange) { served.Add(1) }), func(c *Config) { c.pauseLimit = time.Minute })
	frame, err := AppendFrame(nil, &Command{Flag: FlagOneway, Language: LanguageJava})
	if err != nil {
		t.Fatal(err)
	}
	p := dial(t, addr)
	p.send(frame)
	testrun.Eventually(t, "the first request is served", func() bool { return served.Load() == 1 })
	down := make(chan error, 1)
	go func() { down <- s.Shutdown(bounded(t)) }()
	if got := p.rest(); string(got) != invalidFrame {
		t.Fatalf("got %q", got)
	}
	time.Sleep(2 * lingerTime)
	p.send(frame)
	testrun.Eventually(t, "the request after the pause is served", func() bool { return served.Load() == 2 })
	_ = p.Close()
	if err := <-down; err != nil {
		t.Error(err)
	}
}

// A client that pauses between its sends learns of the stop from its next request, and not from the end of the connection.
func TestStopWaitsForTheNextRequestOfAClientThatPauses(t *testing.T) {
	t.Parallel()
	addr, s := serve(t, handlerFunc(echo), func(c *Config) { c.FullHold = time.Minute })
	p := dial(t, addr)
	send := func(opaque int32) *Command {
		frame, err := AppendFrame(nil, &Command{Opaque: opaque, Language: LanguageJava, Version: goAwayVersion + 1})
		if err != nil {
			t.Fatal(err)
		}
		p.send(frame)
		return p.read()
	}
	send(1)
	down := make(chan error, 1)
	go func() { down <- s.Shutdown(bounded(t)) }()
	testrun.Eventually(t, "a request gets GO_AWAY", func() bool { return send(2).Code == codeGoAway })
	time.Sleep(4 * quietTime)
	if got := send(3); got.Opaque != 3 || got.Code != codeGoAway {
		t.Errorf("got code %d for request %d", got.Code, got.Opaque)
	}
	_ = p.Close()
	if err := <-down; err != nil {
		t.Error(err)
	}
}

// A client may be connected without having sent anything.
func TestStopWithSilentConnection(t *testing.T) {
	t.Parallel()
	addr, s := serve(t, handlerFunc(echo), nil)
	p := dial(t, addr)
	testrun.Eventually(t, "the connection is accepted", func() bool { return s.Conns() == 1 })
	down := make(chan error, 1)
	go func() { down <- s.Shutdown(bounded(t)) }()
	if got := p.rest(); len(got) > 0 {
		t.Errorf("got %q", got)
	}
	_ = p.Close()
	if err := <-down; err != nil {
		t.Error(err)
	}
}

// steppedConn is a socket on which each read waits for a value from proceed.
type steppedConn struct {
	syscall.RawConn
	begun, proceed chan struct{}
}

func (c *steppedConn) Read(f func(uintptr) bool) error {
	c.begun <- struct{}{}
	<-c.proceed
	return c.RawConn.Read(f)
}

// A stop on a busy machine: reads begin after their deadline. The client sends the next request when it has the response to the first one. That
// request is in the socket when the connection seems to be quiet.
func TestStopOfPausedServer(t *testing.T) {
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
	cfg := DefaultConfig()
	full := cfg.withDefaults()
	raw := &steppedConn{rawConn(nc), make(chan struct{}), make(chan struct{})}
	c := newConn(nc, raw, handlerFunc(echo), full, newWatchdog(full), true, func() {})
	c.peer.Store(packPeer(LanguageJava, 513, JSON))
	c.requests.Add(1) // the first request was read before the stop
	c.stopReading()
	go func() { c.end(c.read()) }()

	nextRead := func() {
		t.Helper()
		select {
		case <-raw.begun:
		case <-c.Done():
			t.Fatal("the connection was closed")
		}
	}
	nextRead()
	ReplyTo{conn: c, opaque: 1}.Send(&Command{})
	if got := p.read(); got.Opaque != 1 {
		t.Fatalf("got a response to %d", got.Opaque)
	}
	time.Sleep(2 * quietTime) // until after the deadline
	raw.proceed <- struct{}{}
	nextRead() // looks again, without waiting
	raw.proceed <- struct{}{}
	nextRead()
	p.send(request(t, 1, 2, JSON, ""))
	time.Sleep(2 * quietTime)
	go func() {
		for {
			select {
			case raw.proceed <- struct{}{}:
			case <-raw.begun:
			case <-c.Done():
				return
			}
		}
	}()
	if got := p.read(); got.Opaque != 2 || got.Code != codeGoAway {
		t.Errorf("got code %d for request %d", got.Code, got.Opaque)
	}
	p.rest()
	_ = p.Close()
	<-c.Done()
}

// A client that sends without waiting for responses gets a response to each request that it has sent before the server closes the connection,
// even if earlier requests take long.
func TestStopDuringAsynchronousRequests(t *testing.T) {
	t.Parallel()
	allSent, came := make(chan struct{}), make(chan struct{}, 1)
	addr, s := serve(t, handlerFunc(func(x *Exchange) {
		reply := x.ReplyTo()
		go func() {
			<-allSent
			reply.Send(&Command{})
		}()
		select {
		case came <- struct{}{}:
		default:
		}
	}), nil)
	p := dial(t, addr)
	sent := int32(0)
	send := func() {
		sent++
		p.send(asynchronous(t, sent, goAwayVersion+1))
	}
	send()
	<-came
	down := make(chan error, 1)
	go func() { down <- s.Shutdown(bounded(t)) }()
	for end := time.Now().Add(leaveLimit + 2*quietTime); time.Now().Before(end); time.Sleep(quietTime / 10) {
		send()
	}
	close(allSent)
	for range sent {
		p.read()
	}
	p.rest()
	_ = p.Close()
	if err := <-down; err != nil {
		t.Error(err)
	}
}

func asynchronous(t *testing.T, opaque, version int32) []byte {
	frame, err := AppendFrame(nil, &Command{Opaque: opaque, Language: LanguageJava, Version: version})
	if err != nil {
		t.Fatal(err)
	}
	return frame
}

// A client that does not support GO_AWAY, and never stops sending, gets a response to each request that was executed. Then a Java client gets an
// invalid frame, which makes it repeat the others at once.
func TestStopDuringAsynchronousRequestsOfOldClient(t *testing.T) {
	t.Parallel()
	var executed atomic.Int32
	addr, s := serve(t, handlerFunc(func(x *Exchange) {
		executed.Add(1)
		x.ReplyTo().Queue(&Command{})
	}), nil)
	p := dial(t, addr)
	p.send(asynchronous(t, 1, goAwayVersion))
	p.read()
	down := make(chan error, 1)
	go func() { down <- s.Shutdown(bounded(t)) }()
	received := make(chan []byte)
	go func() { received <- p.rest() }()
	for opaque := int32(2); ; opaque++ {
		select {
		case got := <-received:
			_ = p.Close()
			if err := <-down; err != nil {
				t.Error(err)
			}
			for next := int32(2); ; next++ {
				if len(got) < lengthBytes {
					t.Fatalf("the connection ended after the response to %d", next-1)
				}
				end := lengthBytes + binary.BigEndian.Uint32(got)
				var c Command
				err := DecodeFrame(&c, got[lengthBytes:end])
				got = got[end:]
				if err != nil {
					if next != executed.Load()+1 || len(got) > 0 {
						t.Errorf("%d requests were executed and %d answered, then the client got %d bytes", executed.Load(), next-1, len(got))
					}
					return
				}
				if c.Opaque != next || c.Code != 0 {
					t.Fatalf("got a response to %d with code %d, want one to %d", c.Opaque, c.Code, next)
				}
			}
		default:
			_, _ = p.Write(asynchronous(t, opaque, goAwayVersion)) // fails when the server has closed the connection
			time.Sleep(quietTime / 10)
		}
	}
}
