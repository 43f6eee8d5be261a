// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package router

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/goddard-mq/goddard/internal/testcluster/testrun"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

func TestMain(m *testing.M) {
	testrun.Parallelize()
	goleak.VerifyTestMain(m)
}

const patience = time.Minute

// asker sends requests to a router over TCP.
type asker struct {
	t    testing.TB
	conn *remoting.Conn
}

// serve starts a server with r and connects to it with a client of the given version.
func serve(t testing.TB, r *Router, version int32) *asker {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	s := remoting.NewServer(r, remoting.DefaultConfig())
	ended := make(chan struct{})
	go func() {
		_ = s.Serve(l)
		close(ended)
	}()
	cfg := remoting.DefaultConfig()
	cfg.Version = version
	c := remoting.NewClient(nil, nil, cfg)
	t.Cleanup(func() {
		_ = c.Close()
		_ = s.Close()
		<-ended
	})
	conn, err := c.Conn(context.Background(), l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	return &asker{t: t, conn: conn}
}

// ask sends a request and returns the response as "code remark".
func (a *asker) ask(code int32) string {
	a.t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	resp, err := a.conn.Call(ctx, &remoting.Command{Code: code, Body: []byte("body")})
	if err != nil {
		a.t.Fatal(err)
	}
	return strings.TrimSuffix(fmt.Sprintf("%d %s", resp.Code, resp.Remark), " ")
}

// start sends a request and returns a channel for the response.
func (a *asker) start(code int32) <-chan string {
	got := make(chan string, 1)
	a.conn.Go(&remoting.Command{Code: code, Body: []byte("body")}, patience, func(resp *remoting.Command, err error) {
		if err != nil {
			got <- err.Error()
			return
		}
		got <- strings.TrimSuffix(fmt.Sprintf("%d %s", resp.Code, resp.Remark), " ")
	})
	return got
}

func fixed(code int32, remark string) HandlerFunc {
	return func(*remoting.Exchange) (*remoting.Command, error) {
		return &remoting.Command{Code: code, Remark: remark}, nil
	}
}

func failing(err error) HandlerFunc {
	return func(*remoting.Exchange) (*remoting.Command, error) { return nil, err }
}

func TestAnswers(t *testing.T) {
	t.Parallel()
	wrapped := fmt.Errorf("look up: %w", &protocol.Error{Code: 17, Remark: "No topic route info"})
	routes := []Route{
		{Code: 1, Name: "OK", Handle: fixed(0, "")},
		{Code: 2, Name: "REMARK", Handle: fixed(0, "as it is")},
		{Code: 3, Name: "PROTOCOL", Handle: failing(&protocol.Error{Code: 26, Remark: "no group"})},
		{Code: 4, Name: "WRAPPED", Handle: failing(wrapped)},
		{Code: 5, Name: "FIELD", Handle: failing(&header.FieldError{Field: "queueId", Reason: "is missing"})},
		{Code: 6, Name: "OTHER", Handle: failing(errors.New("disk on fire"))},
		{Code: 7, Name: "PANIC", Handle: func(*remoting.Exchange) (*remoting.Command, error) { panic("oops") }},
		{Code: 8, Name: "LATER", Handle: func(x *remoting.Exchange) (*remoting.Command, error) {
			r := x.ReplyTo()
			go r.Send(&remoting.Command{Remark: "late"})
			return nil, nil
		}},
		{Code: 9, Name: "REJECTED", Handle: fixed(0, "not asked"), Access: Internal.On(Cluster)},
		{Code: 10, Name: "TAKEN", Handle: fixed(0, "taken"), Access: Update.On(Cluster)},
		{Code: 200050, Name: "HIGH", Handle: fixed(0, "high")},
	}
	pool := NewPool(PoolConfig{Name: "test", Workers: 2, Capacity: 10})
	for _, r := range routes {
		r.Code, r.Pool = r.Code+1000, pool
		routes = append(routes, r)
	}
	a := serve(t, declared(Config{Gate: Gate{Key: requiredKey{}}}, routes), 513)
	for code, want := range map[int32]string{
		1: "0", 2: "0 as it is", 3: "26 no group", 4: "17 No topic route info", 5: "1 header field queueId is missing",
		6: "1 disk on fire", 7: "1 internal error: oops", 8: "0 late",
		9: "16 needs the key", 10: "0 taken", 200050: "0 high",
	} {
		for _, c := range []int32{code, code + 1000} {
			if got := a.ask(c); got != want {
				t.Errorf("code %d: got %q, want %q", c, got, want)
			}
		}
	}
	for _, code := range []int32{0, 999, 3442, 4095, 4096, 9999, 12345, 200051, -1} {
		if got, want := a.ask(code), fmt.Sprintf("3  request type %d not supported", code); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestTwoRoutesForOneCode(t *testing.T) {
	t.Parallel()
	defer func() {
		if recover() == nil {
			t.Error("no panic")
		}
	}()
	declared(Config{}, []Route{{Code: 5}, {Code: 5}})
}

// lockedBuffer is a buffer for several goroutines.
type lockedBuffer struct {
	mu sync.Mutex
	b  bytes.Buffer
}

func (l *lockedBuffer) Write(b []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.b.Write(b)
}

func (l *lockedBuffer) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.b.String()
}

func TestPanicIsLoggedWithItsStack(t *testing.T) {
	t.Parallel()
	var log lockedBuffer
	r := declared(Config{Role: "broker", Logger: slog.New(slog.NewTextHandler(&log, nil))}, []Route{
		{Code: 7, Name: "PANIC", Handle: func(*remoting.Exchange) (*remoting.Command, error) { panic("oops") }},
		{Code: 6, Name: "OTHER", Handle: failing(errors.New("disk on fire"))},
		{Code: 5, Name: "FIELD", Handle: failing(&header.FieldError{Field: "queueId", Reason: "is missing"})},
	})
	a := serve(t, r, 513)
	a.ask(7)
	a.ask(6)
	a.ask(5)
	got := log.String()
	for _, want := range []string{"oops", "router_test.go", "role=broker", "request=PANIC", "disk on fire", "request=OTHER"} {
		if !strings.Contains(got, want) {
			t.Errorf("log lacks %q:\n%s", want, got)
		}
	}
	if strings.Contains(got, "FIELD") {
		t.Errorf("a mistake of the peer is logged:\n%s", got)
	}
}

// watcher is an Observer that records all calls.
type watcher struct {
	mu   sync.Mutex
	seen []string
}

func (w *watcher) Route(code int32, name, pool string) remoting.Observer {
	return &watched{w, fmt.Sprintf("%d %s %s", code, name, pool)}
}

type watched struct {
	w     *watcher
	route string
}

func (r *watched) Answered(resp *remoting.Command, a remoting.Answer) {
	r.w.mu.Lock()
	defer r.w.mu.Unlock()
	r.w.seen = append(r.w.seen, fmt.Sprintf("%s -> %d", r.route, resp.Code))
	if a.Took < 0 || a.Took > patience {
		r.w.seen = append(r.w.seen, "took "+a.Took.String())
	}
}

func TestObserver(t *testing.T) {
	t.Parallel()
	var w watcher
	pool := NewPool(PoolConfig{Name: "slow"})
	kept := make(chan remoting.ReplyTo, 1)
	a := serve(t, declared(Config{Observer: &w, Gate: Gate{Key: requiredKey{}}}, []Route{
		{Code: 1, Name: "INLINE", Handle: fixed(0, "")},
		{Code: 2, Name: "LANE", Handle: failing(errors.New("no")), Pool: pool},
		{Code: 3, Name: "LATER", Handle: func(x *remoting.Exchange) (*remoting.Command, error) {
			kept <- x.ReplyTo()
			return nil, nil
		}},
		{Code: 4, Name: "REFUSED", Handle: fixed(0, ""), Access: Internal.On(Cluster)},
	}), 513)
	a.ask(1)
	a.ask(2)
	later := a.start(3)
	(<-kept).Send(&remoting.Command{})
	<-later
	a.ask(4)
	for _, want := range []string{"1 INLINE  -> 0", "2 LANE slow -> 1", "3 LATER  -> 0", "4 REFUSED  -> 16"} {
		w.await(t, want)
	}
}

// await waits until the observer was notified of a request.
func (w *watcher) await(t *testing.T, want string) {
	t.Helper()
	var seen []string
	for end := time.Now().Add(patience); time.Now().Before(end); time.Sleep(time.Millisecond) {
		w.mu.Lock()
		seen = slices.Clone(w.seen)
		w.mu.Unlock()
		if slices.ContainsFunc(seen, func(s string) bool { return strings.Contains(s, want) }) {
			return
		}
	}
	t.Errorf("the observer was not notified of %q, but of %q", want, seen)
}

func TestInlineHandlerThatWouldBlock(t *testing.T) {
	t.Parallel()
	var w watcher
	g := newGate()
	pool := NewPool(PoolConfig{Name: "slow"})
	wouldBlock := false // used by the connection's reader only
	a := serve(t, declared(Config{Observer: &w}, []Route{
		{Code: 1, Name: "SEND", Handle: g.handle, Pool: pool, Inline: func(x *remoting.Exchange) (*remoting.Command, error) {
			if wouldBlock = !wouldBlock; wouldBlock {
				return nil, ErrWouldBlock
			}
			return &remoting.Command{Remark: "inline"}, nil
		}},
		{Code: 2, Name: "NO LANE", Handle: failing(ErrWouldBlock)},
	}), 513)
	first := a.start(1)
	<-g.entered
	if got := a.ask(1); got != "0 inline" {
		t.Errorf("got %q while another request waits", got)
	}
	second := a.start(1) // waits in the pool
	a.ask(1)
	refused := a.ask(1)
	if want := "2 [OVERLOAD]system busy, start flow control for a while, lane slow has 1 waiting"; refused != want {
		t.Errorf("got %q, want %q", refused, want)
	}
	close(g.open)
	for _, c := range []<-chan string{first, second} {
		if got := <-c; got != "0 body" {
			t.Errorf("got %q from the pool", got)
		}
	}
	if got, want := a.ask(2), "1 "+ErrWouldBlock.Error(); got != want {
		t.Errorf("route without a pool: got %q, want %q", got, want)
	}
	<-pool.whenIdle()
	w.mu.Lock()
	defer w.mu.Unlock()
	want := []string{"1 SEND  -> 0", "1 SEND  -> 0", "1 SEND  -> 2", "1 SEND  -> 0", "1 SEND  -> 0"}
	if got := w.seen[:min(len(w.seen), len(want))]; !slices.Equal(got, want) {
		t.Errorf("observed %q, want %q", w.seen, want)
	}
}

func TestGoingAway(t *testing.T) {
	t.Parallel()
	r := declared(Config{}, []Route{{Code: 1, Handle: fixed(0, "served")}})
	young, old := serve(t, r, 477), serve(t, r, 475)
	r.GoAway()
	if got := young.ask(1); got != "1500 please go away" {
		t.Errorf("new client got %q", got)
	}
	if got := old.ask(1); got != "0 served" {
		t.Errorf("old client got %q", got)
	}
	if got := young.ask(2); got != "3  request type 2 not supported" {
		t.Errorf("unknown code got %q", got)
	}
	r.Close(time.Second)
	if got := young.ask(1); got != "1500 please go away" {
		t.Errorf("new client got %q after Close", got)
	}
	if got := old.ask(1); got != "14 shutting down" {
		t.Errorf("old client got %q after Close", got)
	}
}
