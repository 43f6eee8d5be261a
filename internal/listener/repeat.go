// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package listener

// A master that has lost its role closes its connections. It refuses the sends that it still has with GO_AWAY, which
// means that it has not executed them. RocketMQ's clients do not repeat an ordered send, so the listener does that.
// Goddard's client repeats by itself, and keeps the order of the sends that it has in progress.

import (
	"errors"
	"time"

	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// repeatPause precedes each repetition, because the directory may still have the former master.
const repeatPause = 10 * time.Millisecond

// repetition is the copy of a send that a peer has got.
type repetition struct {
	peer *peer
	kept waitingRequest
}

// keepForRepeat returns a copy of a send, or nil if the listener would not repeat it or has no memory for it.
func (p *peer) keepForRepeat(x *remoting.Exchange) *repetition {
	if p.link == nil || !protocol.IsPlainSend(x.Request.Code) || x.Request.IsOneway() || x.Conn.PeerIsGoddard() {
		return nil
	}
	kept, ok := keep(x)
	if !ok {
		return nil
	}
	return &repetition{p, kept}
}

// settle takes the outcome of the send, and reports whether the send is repeated. r may be nil.
func (r *repetition) settle(resp *remoting.Command, err error) (repeated bool) {
	if r == nil {
		return false
	}
	answered := err == nil && resp.Code != protocol.GoAway
	if answered || !notExecuted(err) || time.Since(r.kept.Arrived) >= electionWait {
		r.kept.memory.Release()
		return false
	}
	r.peer.invalidate()
	time.AfterFunc(repeatPause, r.repeat)
	return true
}

func (r *repetition) repeat() {
	l := r.peer.link
	if p := l.connectFor(r.kept); p != nil {
		r.kept.memory.Release()
		p.serve(r.kept.Exchange)
		l.session.server.batch.flush()
		l.session.conn.Flush()
	}
}

// notExecuted reports whether a server has refused or never got a request, because it stops. err is nil after GO_AWAY.
func notExecuted(err error) bool {
	unsent := errors.Is(err, remoting.ErrNotSent) && !errors.Is(err, remoting.ErrPeerSlow) && !errors.Is(err, remoting.ErrTooLarge)
	return err == nil || unsent
}

// serveAtReplica passes a request to a broker of this process that is not the master. Only such a broker needs the copy.
func (p *peer) serveAtReplica(x *remoting.Exchange) {
	again := p.keepForRepeat(x)
	if again == nil {
		p.local.ServeCommand(x)
		return
	}
	reply := x.ReplyTo()
	p.local.ServeCommand(diverted(x, func(resp *remoting.Command) {
		switch {
		case again.settle(resp, nil):
		case resp.Code != protocol.GoAway:
			reply.Send(resp)
		default:
			p.fail(reply, nil)
		}
	}))
}
