// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package listener

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/goddard-mq/goddard/internal/sleep"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/vsync"
)

// peer is the way from one session to one server. Either local or relay is set.
type peer struct {
	session   *session
	link      *link // nil for a tunnel
	addr      string
	local     Broker
	relay     *remoting.Conn
	unguarded bool // see session.checkUnguarded

	valid      context.Context // ends when further requests need another peer
	invalidate context.CancelFunc
	unwatch    func() bool // stops watching the local broker
	closing    vsync.Once

	unflushed  atomic.Bool // it is in the batch
	identified atomic.Bool // see session.identify
	left       atomic.Bool // the client no longer needs the server
}

var errStopping = errors.New("the server stops, or opens its store again")

// newPeer connects to a server. The peer becomes invalid when ctx ends.
func (s *session) newPeer(ctx context.Context, addr string) (*peer, error) {
	p := &peer{session: s, addr: addr, local: s.server.d.Local(addr)}
	switch {
	case addr == "":
		return nil, errNoBroker
	case p.local != nil && p.local.Serving().Err() != nil:
		return nil, errStopping
	}
	p.valid, p.invalidate = context.WithCancel(ctx)
	if p.local != nil {
		p.unwatch = context.AfterFunc(p.local.Serving(), p.invalidate)
	} else if err := p.dial(); err != nil {
		p.invalidate()
		return nil, err
	}
	return p, nil
}

// usable reports whether p, which may be nil, takes further requests.
func (p *peer) usable() bool {
	return p != nil && p.valid.Err() == nil && (p.relay == nil || p.relay.TakesCalls())
}

// serve passes a request on. The batch must be flushed afterwards.
func (p *peer) serve(x *remoting.Exchange) {
	switch {
	case p.local == nil:
		p.forward(x)
	case p.local.IsMaster():
		p.local.ServeCommand(x)
	default:
		p.serveAtReplica(x)
	}
	p.session.server.batch.add(p)
}

// closeWhenInvalid arranges that p is closed when it becomes invalid, and that next is called then. The session must be able to find p already.
func (p *peer) closeWhenInvalid(next func()) {
	if p.session.conn.Closed() { // session.close may not have found it
		p.close()
		return
	}
	opened := time.Now()
	context.AfterFunc(p.valid, func() {
		p.close()
		if sleep.For(p.session.server.relaying, retryPause-time.Since(opened)) { // a server may close each connection at once
			next()
		}
	})
}

// leave is close for a server that the client no longer needs, and that should not wait for its return. p may be nil.
func (p *peer) leave() {
	if p != nil {
		p.left.Store(true)
		p.close()
	}
}

// close ends the membership of the client at the server. p may be nil, or closed already. It does not wait for the network.
func (p *peer) close() {
	if p == nil {
		return
	}
	p.closing.Do(func() {
		p.invalidate()
		if p.local != nil {
			p.unwatch()
			p.local.Disconnect(p.session.conn)
		} else {
			p.closeRelay()
		}
	})
}

// batch holds the peers that have got requests since the last flush. An event loop reads many connections before it flushes.
type batch struct {
	mu    sync.Mutex
	peers []*peer
}

func (b *batch) add(p *peer) {
	if p.unflushed.CompareAndSwap(false, true) {
		b.mu.Lock()
		b.peers = append(b.peers, p)
		b.mu.Unlock()
	}
}

// flush writes relayed requests, and commits those of local brokers.
func (b *batch) flush() {
	var space [32]*peer
	b.mu.Lock()
	peers := append(space[:0], b.peers...)
	clear(b.peers)
	b.peers = b.peers[:0]
	b.mu.Unlock()
	for _, p := range peers {
		if p.unflushed.Store(false); p.relay != nil {
			p.relay.Flush()
		}
	}
	for _, p := range peers { // last, because a commit may write to the disk
		if p.local != nil {
			p.local.Commit()
		}
	}
}
