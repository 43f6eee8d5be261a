// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package listener

import (
	"cmp"
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/goddard-mq/goddard/internal/access/router"
	"github.com/goddard-mq/goddard/internal/budget"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// link passes the requests of a session to one broker group, or to a name server, in their order.
type link struct {
	session *session
	name    string               // of the group, or nameServerLink
	peer    atomic.Pointer[peer] // not usable while requests wait
	failing time.Time            // since when attempts to connect fail; used by the goroutine that connects
	// keptUntil is the age of the client's connection until which the client stays a member. See session.use.
	keptUntil atomic.Int64

	mu         sync.Mutex
	waiting    []waitingRequest
	connecting bool
}

type waitingRequest struct {
	*remoting.Exchange
	memory budget.Reservation // for the copy of the request
}

const (
	// electionWait is how long requests wait after a master has become unreachable. Producers give up after 3 s, and need time for another group.
	electionWait = 1500 * time.Millisecond
	retryPause   = 250 * time.Millisecond // between two attempts to connect to the same server
	dialTimeout  = 3 * time.Second
	exchangeSize = 1 << 10 // estimated bytes of a request that waits, without its content
)

// serve passes a request on, or keeps a copy until the link has a peer.
func (l *link) serve(x *remoting.Exchange) {
	x.Editor = l.editorFor(x.Request.Code)
	p := l.peer.Load()
	if !p.usable() {
		w, ok := keep(x)
		if !ok {
			x.ReplyTo().Queue(router.RefusalOf(router.ErrNoMemory))
			return
		}
		if p = l.connectFor(w); p == nil {
			return
		}
		w.memory.Release()
	}
	p.serve(x)
}

// keep returns a copy of a request that stays valid. ok is false if there is no memory for it.
func keep(x *remoting.Exchange) (w waitingRequest, ok bool) {
	w = waitingRequest{diverted(x, x.Divert), x.Conn.Account().Reservation()}
	size := x.Request.Size() + exchangeSize
	if x.Large { // the copy replaces the read buffer
		w.memory.Set(size)
	} else if !w.memory.GrowExact(size) {
		return waitingRequest{}, false
	}
	w.Request = *x.Request.Clone()
	w.Editor = x.Editor
	return w, true
}

// connectFor makes a request, which may be zero, wait for a new peer. If the link has got one meanwhile, it returns that peer instead.
func (l *link) connectFor(w waitingRequest) *peer {
	l.mu.Lock()
	defer l.mu.Unlock()
	if p := l.peer.Load(); p.usable() {
		return p
	}
	if w.Exchange != nil {
		l.waiting = append(l.waiting, w)
	}
	if !l.connecting {
		l.connecting = true
		go l.connect(l.name != nameServerLink && (w.Exchange == nil || w.Request.Code != protocol.HeartBeat))
	}
	return nil
}

// connect replaces the peer, and passes on or refuses the requests that wait.
func (l *link) connect(withPresence bool) {
	s := l.session
	l.peer.Swap(nil).close()
	p, err := l.findPeer()
	if err == nil && withPresence {
		ctx, cancel := context.WithTimeout(p.valid, slowGroupWait)
		s.repeatPresence(ctx, p)
		cancel()
	}
	for waiting := l.takeWaiting(p); len(waiting) > 0; waiting = l.takeWaiting(p) {
		for _, w := range waiting {
			w.memory.Release()
			switch {
			case err != nil:
				w.ReplyTo().Queue(router.RefusalOf(s.server.unavailable("listener %s cannot reach %s: %v", s.listener.cfg.Name, cmp.Or(l.name, "a name server"), err)))
			case !w.Request.IsOneway() && (s.conn.Closed() || time.Since(w.Arrived) > dialTimeout):
				// The client has given up, and may have sent later messages on another connection.
				w.ReplyTo().Queue(router.RefusalOf(s.server.unavailable("the request has waited too long for a connection to %s", p.addr)))
			default:
				p.serve(w.Exchange)
			}
		}
		s.server.batch.flush()
		s.conn.Flush()
	}
	if p != nil {
		p.closeWhenInvalid(s.rejoin)
	}
}

// takeWaiting removes and returns the requests that wait. If there are none, further requests go to p, which may be nil.
func (l *link) takeWaiting(p *peer) []waitingRequest {
	l.mu.Lock()
	defer l.mu.Unlock()
	waiting := l.waiting
	if l.waiting = nil; len(waiting) == 0 {
		l.connecting = false
		l.peer.Store(p)
	}
	return waiting
}

var errNoBroker = errors.New("none is registered")

// findPeer connects to the destination of the link. It tries again during the first electionWait of a failure.
func (l *link) findPeer() (*peer, error) {
	server := l.session.server
	for {
		to, began := server.directory.now.Load().destinationOf(l.name), time.Now()
		if to == nil {
			return nil, errNoBroker
		}
		p, err := l.session.newPeer(to.valid, to.addr)
		if err == nil {
			l.failing = time.Time{}
			p.link = l
			return p, nil
		}
		l.failing = cmp.Or(l.failing, began)
		if server.relaying.Err() != nil || to.valid.Err() == nil && time.Since(l.failing) >= electionWait {
			return nil, err
		}
		select {
		case <-to.valid.Done():
		case <-server.relaying.Done():
		case <-time.After(retryPause):
		}
	}
}
