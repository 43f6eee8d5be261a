// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package role

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/goddard-mq/goddard/internal/access/router"
	"github.com/goddard-mq/goddard/internal/broker/background"
	"github.com/goddard-mq/goddard/internal/broker/replica/mirror"
	"github.com/goddard-mq/goddard/internal/sleep"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// forwarder sends requests that only a master can serve to the master of the broker group. Java clients ask for routes
// every 30 s only, so after an election they send to the old master for a while. Without a controller, a slave forwards
// only after it has acted as the master.
type forwarder struct {
	*Role
	gate router.Gate

	bytes atomic.Int64 // of the requests that are being forwarded
}

// Forwarder returns what sends requests to the master while this broker cannot serve them.
func (r *Role) Forwarder(gate router.Gate) router.Forwarder { return &forwarder{Role: r, gate: gate} }

// Serves reports whether the broker is the master and can serve a request now, and does not know that another one is or will be the master. A
// new master would not find the last messages of the old one before they are readable.
func (r *Role) Serves(by router.ServedBy) bool {
	if by == router.CurrentCopy {
		return !r.HandedOver()
	}
	s := r.status.Load()
	return s.phase != following && s.refusal != ErrFollower && !(by == router.SettledMaster && r.mode.settling())
}

const (
	maxForwarded      = 10_000          // requests that wait for the master
	maxForwardedPulls = 8_000           // lower, so that waiting pulls leave room for sends
	maxForwardedBytes = 64 << 20        // size of all of them, unless there is only one
	forwardTimeout    = 3 * time.Second // how long a request waits for an election and the response. Clients wait for 3 s
)

// Wrap returns a handler that calls handle if the broker is the master (router.Forwarder). onPool may block.
func (f *forwarder) Wrap(by router.ServedBy, handle, onPool router.HandlerFunc) router.HandlerFunc {
	return func(x *remoting.Exchange) (*remoting.Command, error) {
		if !f.mode.forwards() || (by == router.CurrentCopy && !f.HandedOver()) {
			return handle(x)
		}
		if f.Serves(by) {
			if resp, err := handle(x); err != ErrFollower { // otherwise it has resigned just now
				return resp, err
			}
		}
		if f.mirrorPhase() == protocol.MirrorFollowing {
			return nil, mirror.ErrReadOnly
		}
		if router.IsForwarded(&x.Request) || f.breaksSignature(x) {
			return nil, ErrFollower
		}
		size := int64(x.Request.Size())
		if !f.begin(by, size) {
			return nil, ErrFollower
		}
		memory, ok := x.ReserveCopy()
		if !ok {
			f.end(size)
			return nil, router.ErrNoMemory
		}
		kept := x.Clone()
		go func() {
			defer f.end(size)
			defer memory.Release()
			if resp := f.ask(kept, by, onPool); resp != nil {
				kept.ReplyTo().Send(resp)
			}
		}()
		return nil, nil
	}
}

// begin reports whether a request of a size can be forwarded now. If so, the caller must call end.
func (f *forwarder) begin(by router.ServedBy, size int64) bool {
	limit := int64(maxForwarded)
	if by == router.CurrentCopy {
		limit = maxForwardedPulls
	}
	n, bytes := f.forwarded.Add(1), f.bytes.Add(size)
	if n <= limit && (n == 1 || bytes <= maxForwardedBytes) && f.d.Background.Begin() {
		return true
	}
	f.forwarded.Add(-1)
	f.bytes.Add(-size)
	return false
}

func (f *forwarder) end(size int64) {
	f.forwarded.Add(-1)
	f.bytes.Add(-size)
	f.d.Background.Done()
}

// ask sends a request to the master and returns the response. It waits until there is a master. If this broker becomes the master, it
// handles the request. Then the result may be nil, because the handler sends the response.
func (f *forwarder) ask(x *remoting.Exchange, by router.ServedBy, handle router.HandlerFunc) *remoting.Command {
	ctx, cancel := context.WithTimeout(context.Background(), forwardTimeout)
	defer cancel()
	// When the broker stops, or is opened again because it is no longer the master, requests have a moment left to find a master. When all
	// others are answered, oneway requests have a moment left to be sent.
	waiting, giveUp := context.WithCancel(ctx)
	defer giveUp()
	defer context.AfterFunc(f.d.Background.Ending(), func() { time.AfterFunc(background.Drain, giveUp) })()
	defer context.AfterFunc(f.d.Background.Context(), func() { time.AfterFunc(background.Drain, cancel) })()
	req := &remoting.Command{Code: x.Request.Code, Remark: router.ForwardedMark, Fields: x.Request.Fields, Body: x.Request.Body}
	vouched := f.d.Config().Controller && f.d.Key != nil && x.User != ""
	if f.d.Config().Controller { // otherwise the master may be a Java broker
		f.gate.Caller(x).CarryIn(req)
	}
	if vouched && f.d.Key.Shared() {
		router.CarryKeyID(req, x.KeyID)
	}
	f.nameMember(x, req, vouched)
	if isPull(req.Code) {
		if x.Conn.Backlogged() {
			return router.RefusalOf(router.ErrNoMemory)
		}
		shortenPull(x, req, vouched)
	}
	var read *forwardedRead
	if returnsMessages(req.Code) {
		read = newForwardedRead(x, vouched)
		defer read.memory.Release()
		if x.Conn.Backlogged() || !read.reserve(waiting, req, forwardedReadBytes) {
			return router.RefusalOf(router.ErrNoMemory)
		}
	}
	for {
		if x.Conn.PeerClosed() {
			// The client has given up, perhaps while this process was paused, and may have sent later messages already.
			return router.RefusalOf(ErrFollower)
		}
		var resp *remoting.Command
		var err error
		addr := f.mode.forwardTo(x.Request.IsOneway())
		if listenerRepeats(x) && f.Replaced() {
			addr = "" // The response might not arrive before this broker closes, and the outcome would be unknown.
		}
		if f.Serves(by) {
			if resp, err = handle(x); err != nil {
				resp = router.RefusalOf(err)
			}
			// A handler without a pool leaves the commit to the goroutine that reads the connection.
			f.store.Commit()
		} else if resp, err = f.call(ctx, addr, x, req); errors.Is(err, remoting.ErrNotSent) {
			resp = router.RefusalOf(ErrFollower)
		} else if err != nil {
			return &remoting.Command{Code: protocol.ServiceNotAvailable, Remark: "the connection to the master was lost: it may have executed the request",
				Header: &protocol.SendResponse{Refused: true, MaybeStored: true}}
		}
		if bytes := read.needed(resp); bytes > 0 {
			if !read.reserve(waiting, req, bytes) {
				return router.RefusalOf(router.ErrNoMemory)
			}
			continue
		}
		if resp == nil || !f.mode.refused(x.Request.Code, resp) {
			return resp
		}
		select {
		case <-waiting.Done():
			switch {
			case f.d.Background.Ending().Err() == nil:
				return resp
			case listenerRepeats(x):
				return &remoting.Command{Code: protocol.GoAway, Remark: "the broker is no longer the master"}
			}
			return router.RefusalOf(router.StopRefusal(x.Request.Version))
		case <-time.After(f.mode.forwardRetry()):
		}
	}
}

// listenerRepeats reports whether a listener gets the response to a send, and takes GO_AWAY as the sign to try the next master.
func listenerRepeats(x *remoting.Exchange) bool {
	o := x.Conn.Origin()
	return o != nil && (o.Relay != "" || x.Divert != nil) && protocol.IsPlainSend(x.Request.Code) && !x.Request.IsOneway()
}

// nameMember adds the client id of a classic consumer to req, which is the copy of x for the master, if x is a pop or a
// notification. Brokers know such a consumer by its connection, and the master does not see that connection.
func (f *forwarder) nameMember(x *remoting.Exchange, req *remoting.Command, vouched bool) {
	const field = "memberId" // see protocol.MemberFields
	pops := req.Code == protocol.PopMessage || req.Code == protocol.Notification
	if !pops || req.Fields.Text(field) != "" || !mayChangeFields(x, vouched) {
		return
	}
	if id := f.d.MemberID(x.Conn.ID(), req.Fields.Text("consumerGroup")); id != "" {
		setField(req, field, id)
	}
}

// call sends a request to the master once. The error wraps remoting.ErrNotSent if the master certainly did not receive the request.
func (f *forwarder) call(ctx context.Context, addr string, x *remoting.Exchange, req *remoting.Command) (*remoting.Command, error) {
	if f.mirrorPhase() == protocol.MirrorForwarding {
		return f.askSource(ctx, x)
	}
	resp, err := callOnce(ctx, f.d.Client, addr, req)
	if err == nil {
		resp.Fields = append(slices.Clip(resp.Fields), header.Field{Key: []byte(protocol.FieldForwarded), Value: []byte("true")})
		f.dismissLater(x.Conn, addr)
	}
	return resp, err
}

// ForwardsTo returns the address of the master to which this broker forwards requests, or "".
func (r *Role) ForwardsTo() string { return r.mode.forwardTo(true) }

// endPollsInterval is the time between two requests of EndForwardedPolls.
const endPollsInterval = 50 * time.Millisecond

// EndForwardedPolls makes the master answer the long polls that this broker has forwarded, until ctx ends. A broker
// that stops calls it, so that it can pass on every response before it closes its connections.
func (r *Role) EndForwardedPolls(ctx context.Context) {
	for sleep.For(ctx, endPollsInterval) {
		if r.forwarded.Load() == 0 {
			continue
		}
		if conn := r.d.Client.Current(r.mode.forwardTo(true)); conn != nil {
			_ = conn.Oneway(&remoting.Command{Code: protocol.EndLongPolls}) // if it fails, so do the long polls
		}
	}
}

func callOnce(ctx context.Context, client *remoting.Client, addr string, req *remoting.Command) (*remoting.Command, error) {
	if addr == "" {
		return nil, remoting.ErrNotSent
	}
	conn, err := client.Conn(ctx, addr)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", remoting.ErrNotSent, err)
	}
	return conn.Call(ctx, req)
}
