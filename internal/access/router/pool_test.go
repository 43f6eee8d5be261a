// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package router

import (
	"regexp"
	"runtime"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"pgregory.net/rapid"

	_ "github.com/goddard-mq/goddard/internal/testcluster/testrun/seeded"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
)

// gate is a handler that blocks until open is closed.
type gate struct {
	running, most atomic.Int32
	entered, open chan struct{}
}

func newGate() *gate {
	return &gate{entered: make(chan struct{}, 1000), open: make(chan struct{})}
}

func (g *gate) handle(x *remoting.Exchange) (*remoting.Command, error) {
	n := g.running.Add(1)
	defer g.running.Add(-1)
	for {
		most := g.most.Load()
		if n <= most || g.most.CompareAndSwap(most, n) {
			break
		}
	}
	g.entered <- struct{}{}
	<-g.open
	return &remoting.Command{Remark: string(x.Request.Body)}, nil
}

func TestPoolLimits(t *testing.T) {
	t.Parallel()
	g := newGate()
	pool := NewPool(PoolConfig{Name: "pull", Workers: 3, Capacity: 5})
	a := serve(t, declared(Config{}, []Route{
		{Code: 1, Name: "SLOW", Handle: g.handle, Pool: pool},
		{Code: 2, Name: "INLINE", Handle: fixed(0, "inline")},
	}), 513)
	var taken []<-chan string
	for range 8 {
		taken = append(taken, a.start(1))
	}
	for range 3 {
		<-g.entered
	}
	if got := a.ask(2); got != "0 inline" { // the reader has queued all of them
		t.Errorf("inline route got %q", got)
	}
	if pool.Size() != 5 || pool.Capacity() != 5 || pool.HeadWait() <= 0 {
		t.Errorf("%d of %d waiting, the first %v", pool.Size(), pool.Capacity(), pool.HeadWait())
	}
	want := "2 [OVERLOAD]system busy, start flow control for a while, lane pull has 5 waiting"
	if got := a.ask(1); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
	close(g.open)
	for _, c := range taken {
		if got := <-c; got != "0 body" {
			t.Errorf("got %q", got)
		}
	}
	if g.most.Load() != 3 || pool.Size() != 0 || pool.HeadWait() != 0 {
		t.Errorf("%d ran at once, %d wait, the first %v", g.most.Load(), pool.Size(), pool.HeadWait())
	}
}

func TestPoolMaxBytes(t *testing.T) {
	t.Parallel()
	g := newGate()
	pool := NewPool(PoolConfig{Name: "admin", Workers: 1, Capacity: 100, MaxBytes: 10})
	a := serve(t, declared(Config{}, []Route{{Code: 1, Handle: g.handle, Pool: pool}, {Code: 2, Handle: fixed(0, "")}}), 513)
	running := a.start(1)
	<-g.entered
	waiting := []<-chan string{a.start(1), a.start(1)} // 4 bytes each
	want := "2 [OVERLOAD]system busy, start flow control for a while, lane admin has 2 waiting"
	if got := a.ask(1); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
	close(g.open)
	for _, c := range append(waiting, running) {
		if got := <-c; got != "0 body" {
			t.Errorf("got %q", got)
		}
	}
	if got := a.ask(1); got != "0 body" {
		t.Errorf("after it emptied: %q", got)
	}
}

// A request that has waited too long is refused in time even if all workers are blocked.
func TestPoolMaxWait(t *testing.T) {
	t.Parallel()
	g := newGate()
	const wait = 50 * time.Millisecond
	pool := NewPool(PoolConfig{Name: "send", Workers: 1, Capacity: 100, MaxWait: wait})
	a := serve(t, declared(Config{}, []Route{{Code: 1, Handle: g.handle, Pool: pool}}), 513)
	running := a.start(1)
	<-g.entered
	start := time.Now()
	refusal := regexp.MustCompile(`^2 \[TIMEOUT_CLEAN_QUEUE\]broker busy, start flow control for a while, ` +
		`period in queue: \d+ms, size of queue: [12], lane send$`)
	for _, c := range []<-chan string{a.start(1), a.start(1)} {
		if got := <-c; !refusal.MatchString(got) {
			t.Errorf("got %q", got)
		}
	}
	if took := time.Since(start); took < wait {
		t.Errorf("refused after %v", took)
	}
	close(g.open)
	if got := <-running; got != "0 body" {
		t.Errorf("the one that ran got %q", got)
	}
	for end := time.Now().Add(patience); a.ask(1) != "0 body"; { // on a busy machine it may be refused, too
		if time.Now().After(end) {
			t.Fatal("afterwards requests are still refused")
		}
	}
}

// Requests that wait while their client closes the connection are executed only if others need their effect.
func TestClientLeavesPool(t *testing.T) {
	t.Parallel()
	for _, forClient := range []bool{false, true} {
		g := newGate()
		conns := make(chan *remoting.Conn, 1)
		pool := NewPool(PoolConfig{Name: "x", Workers: 1, Capacity: 10, ForClient: forClient})
		r := declared(Config{}, []Route{{Code: 1, Handle: g.handle, Pool: pool}, {Code: 2, Handle: func(x *remoting.Exchange) (*remoting.Command, error) {
			conns <- x.Conn
			return &remoting.Command{}, nil
		}}})
		a, other := serve(t, r, 400), serve(t, r, 400)
		other.start(1)
		<-g.entered
		a.start(1)
		a.ask(2)
		conn := <-conns
		_ = a.conn.Close()
		<-conn.Done()
		close(g.open)
		<-pool.whenIdle()
		if executed := len(g.entered) > 0; executed == forClient {
			t.Errorf("for the client only: %v, executed: %v", forClient, executed)
		}
	}
}

func TestPoolHasNoGoroutinesWithoutWork(t *testing.T) {
	pool := NewPool(PoolConfig{Name: "x", Workers: 8, Capacity: 100})
	a := serve(t, declared(Config{}, []Route{{Code: 1, Handle: fixed(0, ""), Pool: pool}}), 513)
	a.ask(1)
	<-pool.whenIdle()
	before := runtime.NumGoroutine()
	for range 100 {
		a.ask(1)
	}
	<-pool.whenIdle()
	for end := time.Now().Add(patience); runtime.NumGoroutine() > before; runtime.Gosched() {
		if time.Now().After(end) {
			t.Fatalf("%d goroutines, %d before", runtime.NumGoroutine(), before)
		}
	}
}

func TestHandlersOnPoolsMayKeepRequests(t *testing.T) {
	t.Parallel()
	kept := make(chan *remoting.Exchange, 100)
	pool := NewPool(PoolConfig{Name: "x", Workers: 4, Capacity: 100})
	a := serve(t, declared(Config{}, []Route{{Code: 1, Pool: pool, Handle: func(x *remoting.Exchange) (*remoting.Command, error) {
		kept <- x
		return &remoting.Command{}, nil
	}}}), 513)
	for range 50 {
		a.ask(1)
	}
	close(kept)
	for x := range kept {
		if string(x.Request.Body) != "body" {
			t.Errorf("body became %q", x.Request.Body)
		}
	}
}

func TestCloseWaitsForPools(t *testing.T) {
	t.Parallel()
	g := newGate()
	pool := NewPool(PoolConfig{Name: "x", Workers: 1, Capacity: 10})
	r := declared(Config{}, []Route{{Code: 1, Handle: g.handle, Pool: pool}})
	a := serve(t, r, 400)
	answers := []<-chan string{a.start(1), a.start(1)}
	<-g.entered
	for pool.Size() == 0 {
		runtime.Gosched()
	}
	r.Close(10 * time.Millisecond) // returns although a handler is blocked
	closed := make(chan struct{})
	go func() {
		r.Close(patience)
		close(closed)
	}()
	select {
	case <-closed:
		t.Fatal("Close did not wait")
	case <-time.After(20 * time.Millisecond):
	}
	close(g.open)
	<-closed
	for _, c := range answers {
		if got := <-c; got != "0 body" {
			t.Errorf("got %q", got)
		}
	}
}

// The requests of a connection keep their order, connections take turns.
func TestJobQueue(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		var q jobQueue
		var byAge []*job
		waiting := map[uint64][]*job{}
		popped := map[uint64]int{} // jobs of others since the connection had a turn
		gone := func(j *job) {
			i := slices.Index(byAge, j)
			byAge = slices.Delete(byAge, i, i+1)
			i = slices.Index(waiting[j.conn], j)
			if waiting[j.conn] = slices.Delete(waiting[j.conn], i, i+1); len(waiting[j.conn]) == 0 {
				delete(waiting, j.conn)
				delete(popped, j.conn)
			}
		}
		t.Repeat(map[string]func(*rapid.T){
			"push": func(t *rapid.T) {
				j := &job{conn: rapid.Uint64Range(0, 4).Draw(t, "conn"), bytes: rapid.IntRange(0, 9).Draw(t, "bytes")}
				q.push(j)
				byAge, waiting[j.conn] = append(byAge, j), append(waiting[j.conn], j)
			},
			"pop": func(t *rapid.T) {
				if len(byAge) == 0 {
					t.Skip()
				}
				j := q.pop()
				if j != waiting[j.conn][0] {
					t.Fatalf("connection %d: not its first job", j.conn)
				}
				for conn := range waiting {
					if popped[conn]++; popped[conn] > 5 {
						t.Fatalf("connection %d waits for its turn", conn)
					}
				}
				popped[j.conn] = 0
				gone(j)
			},
			"pop oldest": func(t *rapid.T) {
				if len(byAge) == 0 {
					t.Skip()
				}
				j := q.popOldest()
				if j != byAge[0] {
					t.Fatal("not the oldest job")
				}
				gone(j)
			},
			"pop largest": func(t *rapid.T) {
				conn := rapid.Uint64Range(0, 4).Draw(t, "for")
				most := 0
				for _, jobs := range waiting {
					most = max(most, len(jobs))
				}
				j := q.popLargest(conn, false)
				belowAverage := len(waiting[conn])*len(waiting) < len(byAge) // only such a connection displaces jobs
				if (j != nil) != (belowAverage && most > len(waiting[conn])+1) {
					t.Fatalf("connection %d with %d jobs, the most are %d: %v", conn, len(waiting[conn]), most, j)
				}
				if j != nil {
					if jobs := waiting[j.conn]; len(jobs) != most || jobs[most-1] != j {
						t.Fatalf("connection %d has %d jobs, the most are %d", j.conn, len(jobs), most)
					}
					gone(j)
				}
			},
			"": func(t *rapid.T) {
				bytes := 0
				for _, j := range byAge {
					bytes += j.bytes
				}
				if q.n != len(byAge) || q.bytes != bytes || len(q.conns) != len(waiting) || (q.turn == nil) != (q.n == 0) {
					t.Fatalf("%d jobs with %d bytes, want %d with %d", q.n, q.bytes, len(byAge), bytes)
				}
			},
		})
	})
}

// A connection that fills a pool neither delays nor displaces the requests of others.
func TestPoolIsFair(t *testing.T) {
	t.Parallel()
	for name, cfg := range map[string]PoolConfig{
		"number": {Workers: 1, Capacity: 10}, "bytes": {Workers: 1, Capacity: 1000, MaxBytes: 10 * len("body")},
	} {
		t.Run(name, func(t *testing.T) {
			g := newGate()
			r := declared(Config{}, []Route{{Code: 1, Handle: g.handle, Pool: NewPool(cfg)}, {Code: 2, Handle: fixed(0, "")}})
			greedy, other := serve(t, r, 513), serve(t, r, 513)
			var flood []<-chan string
			for range 20 {
				flood = append(flood, greedy.start(1))
			}
			greedy.ask(2) // the reader has queued all of them
			got := other.start(1)
			other.ask(2)
			g.open <- struct{}{} // the first of the flood, which runs
			g.open <- struct{}{} // at most one more
			g.open <- struct{}{}
			if a := <-got; a != "0 body" {
				t.Errorf("the other connection got %q", a)
			}
			close(g.open)
			served := 0
			for _, c := range flood {
				if <-c == "0 body" {
					served++
				}
			}
			if served != 10 {
				t.Errorf("%d requests of the flood were served, want 10", served)
			}
		})
	}
}
