// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package controller

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/goddard-mq/goddard/internal/sleep"
	"github.com/goddard-mq/goddard/internal/transport/clusterkey"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/vsync"
)

// links keeps a connection to each other server: controllers and brokers. It sends them requests without a response, and
// detects that a process has ended.
type links struct {
	client *remoting.Client
	// ended is called when a connection was closed and the port refuses a new one. This can also mean that a firewall refuses
	// it, so it may only be a reason to elect another master, not a proof that there is none.
	ended func(addr string)

	ctx     context.Context
	cancel  context.CancelFunc
	running sync.WaitGroup

	mu     vsync.Mutex
	byAddr map[string]*link
}

// link is the connection to one server.
type link struct {
	addr  string
	queue chan *remoting.Command
	stop  context.CancelFunc

	otherKey atomic.Bool // the last attempt to connect has failed because of the cluster key
}

// Intervals of a link.
const (
	dialTimeout   = time.Second
	firstRedial   = time.Millisecond // after a connection was closed; then twice as long each time, up to redial
	redial        = 100 * time.Millisecond
	queuedPerLink = 256 // requests; more are dropped, because raft and heartbeats repeat them
)

func newLinks(client *remoting.Client, ended func(addr string)) *links {
	l := &links{client: client, ended: ended, byAddr: map[string]*link{}}
	l.ctx, l.cancel = context.WithCancel(context.Background())
	return l
}

// set opens links to new addresses and closes those to addresses that are not in the list.
func (l *links) set(addrs map[string]bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for addr, k := range l.byAddr {
		if !addrs[addr] {
			k.stop()
			delete(l.byAddr, addr)
		}
	}
	for addr := range addrs {
		if l.byAddr[addr] == nil {
			l.openLocked(addr)
		}
	}
}

func (l *links) openLocked(addr string) *link {
	ctx, stop := context.WithCancel(l.ctx)
	k := &link{addr: addr, queue: make(chan *remoting.Command, queuedPerLink), stop: stop}
	l.byAddr[addr] = k
	l.running.Go(func() { l.run(ctx, k) })
	return k
}

// hasOtherKey reports whether the server at addr runs, but has no cluster key in common with this server.
func (l *links) hasOtherKey(addr string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	k := l.byAddr[addr]
	return k != nil && k.otherKey.Load()
}

// send queues a oneway request. It does not block.
func (l *links) send(addr string, c *remoting.Command) {
	l.mu.Lock()
	k := l.byAddr[addr]
	if k == nil && l.ctx.Err() == nil {
		k = l.openLocked(addr)
	}
	l.mu.Unlock()
	if k == nil {
		return
	}
	select {
	case k.queue <- c:
	default:
	}
}

// run connects and sends until ctx ends. When a connection was closed, the port shows whether the process has ended. If it is just ending,
// the port may accept or reset some more connections before it refuses them, so the next attempts follow soon: the other controllers must
// notice the end at about the same time, see takeOverDelay.
func (l *links) run(ctx context.Context, k *link) {
	connected, wait := false, firstRedial
	for ctx.Err() == nil {
		dial, cancel := context.WithTimeout(ctx, dialTimeout)
		conn, err := l.client.Conn(dial, k.addr)
		cancel()
		k.otherKey.Store(clusterkey.IsMismatch(err))
		if err == nil {
			connected = true
			began := time.Now()
			k.serve(ctx, conn)
			if time.Since(began) > redial {
				wait = firstRedial
			}
		}
		if connected && errors.Is(err, syscall.ECONNREFUSED) {
			connected = false
			l.ended(k.addr)
		}
		sleep.For(ctx, wait)
		wait = min(2*wait, redial)
	}
}

// serve sends what is queued until the connection is closed.
func (k *link) serve(ctx context.Context, conn *remoting.Conn) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-conn.Done():
			return
		case c := <-k.queue:
			_ = conn.Oneway(c) // a closed connection ends the loop
		}
	}
}

func (l *links) close() {
	l.cancel()
	l.running.Wait()
}
