// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package controller

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/goddard-mq/goddard/internal/access/router"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// forwarder wraps handlers so that they run only at the leader of the right cluster. At other controllers, it passes
// the request on to the leader.
type forwarder struct {
	view      *view
	consensus *consensus
	forwards  *remoting.Client
	links     *links // The goroutines that wait for the leader end when the links are closed.
	gate      router.Gate

	forwarding atomic.Int32 // The number of requests that wait for the response of the leader.
}

// forwardedKey marks a request that another controller has forwarded. It is not forwarded again.
const forwardedKey = "forwarded"

const (
	runningTimeout = time.Second // without a response of a controller, until it may be removed
	forwardTimeout = 3 * time.Second
	maxForwarded   = 1000     // requests that wait for the response of the leader
	maxRequest     = 64 << 10 // bytes. Brokers and tools send less
)

var errOtherCluster = &protocol.Error{Code: protocol.ControllerNotLeader, Remark: string(protocol.MarkOtherCluster)}

// ofThisCluster returns a handler that refuses requests from the brokers of another cluster. A broker sends its
// cluster's id with its requests. Without this check, a controller that was started with another cluster's data
// directory could tell the broker to follow the wrong master.
func (f *forwarder) ofThisCluster(handle router.HandlerFunc) router.HandlerFunc {
	return func(x *remoting.Exchange) (*remoting.Command, error) {
		if id, ok := x.Request.Fields.Get(protocol.ControllerClusterField); ok {
			f.view.mu.Lock()
			joined, same := f.view.state.ID != "", f.view.state.isCluster(string(id))
			f.view.mu.Unlock()
			switch {
			case !joined:
				return nil, errNotLeader
			case !same:
				return nil, errOtherCluster
			}
		}
		return handle(x)
	}
}

var errBusy = &protocol.Error{Code: protocol.SystemBusy, Remark: "too many requests wait for the controller"}

// atLeader returns a handler that runs on the goroutine of consensus if this controller is the leader. Other
// controllers forward the request to the leader.
func (f *forwarder) atLeader(
	handle func(x *remoting.Exchange, done func(*remoting.Command, error)),
) router.HandlerFunc {
	return f.answeredByLeader(func(x *remoting.Exchange) (*remoting.Command, error) {
		x = x.Clone()
		reply := x.ReplyTo()
		accepted := f.consensus.tryCall(func() {
			handle(x, func(resp *remoting.Command, err error) { reply.Send(respond(resp, err)) })
		})
		if !accepted {
			return nil, errBusy
		}
		return nil, nil
	})
}

// answeredByLeader returns a handler that calls handle if this controller is the leader. Other controllers forward the
// request to the leader. Queries do not use the goroutine of consensus: everybody can send them, and too many would
// delay messages of raft.
func (f *forwarder) answeredByLeader(handle router.HandlerFunc) router.HandlerFunc {
	return func(x *remoting.Exchange) (*remoting.Command, error) {
		if x.Request.Size() > maxRequest {
			return nil, protocol.Errorf(protocol.ControllerInvalidRequest, "the request has more than %d bytes",
				maxRequest)
		}
		f.view.mu.Lock()
		self, leader := f.view.isLeader, f.view.leaderAddrLocked()
		f.view.mu.Unlock()
		if !self {
			return f.forward(x, leader)
		}
		return handle(x)
	}
}

func (f *forwarder) forward(x *remoting.Exchange, leader string) (*remoting.Command, error) {
	if _, again := x.Request.Fields.Get(forwardedKey); again || leader == "" {
		return nil, errNotLeader
	}
	if f.forwarding.Add(1) > maxForwarded {
		f.forwarding.Add(-1)
		return nil, errBusy
	}
	request := x.Request.Clone()
	request.Fields = f.gate.Caller(x).Carry(request.Fields)
	request.Fields.Add(forwardedKey, "true")
	reply := x.ReplyTo()
	f.links.running.Go(func() {
		defer f.forwarding.Add(-1)
		ctx, cancel := context.WithTimeout(f.links.ctx, forwardTimeout)
		defer cancel()
		resp, err := f.forwards.Call(ctx, leader, request)
		if err != nil {
			resp = respond(nil, errNotLeader)
		}
		reply.Send(resp)
	})
	return nil, nil
}
