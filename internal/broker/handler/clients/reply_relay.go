// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// This file passes a reply on to another master. A producer is connected only to the broker groups of its topics, but
// the sender of a reply chooses among all groups. Only the push is relayed, with PUSH_REPLY_MESSAGE_TO_CLIENT (326):
// the first master checks, counts and stores the reply. RocketMQ's brokers refuse such a reply.

package clients

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/goddard-mq/goddard/internal/access/router"
	"github.com/goddard-mq/goddard/internal/routing/coordinator"
	"github.com/goddard-mq/goddard/internal/routing/route"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

const (
	// probeTimeout is how long the other masters have to say whether a client is connected to them.
	probeTimeout = time.Second
	// maxRequesters is the number of clients whose broker group a ReplyRelay remembers.
	maxRequesters = 10_000
	// maxRequesterID is the length of the longest client id that it remembers, in bytes.
	maxRequesterID = 256
)

// errNoRequester means that the client that waits for a reply is not connected to any master that was asked.
var errNoRequester = errors.New("the client is not connected")

// ReplyRelay pushes replies to clients that are connected only to the masters of other broker groups.
type ReplyRelay struct {
	Broker  string // the name of this broker group
	Locator *coordinator.Locator
	Client  route.Caller

	mu sync.Mutex
	// groups has the broker group that has last taken a reply for each client, by client id.
	groups map[string]string
}

// push has another master push a reply, and returns the response of that master, or errNoRequester. It blocks.
func (r *ReplyRelay) push(
	ctx context.Context, client string, h *protocol.PushReplyRequest, body []byte,
) (*remoting.Command, error) {
	masters, _ := r.Locator.Masters(ctx) // Without them, the client is not found.
	// The master that has taken the last reply may hang, so it gets only a part of the time.
	first, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	resp, err := r.pushAt(first, masters[r.lastGroup(client)], h, body)
	if err == nil {
		return resp, nil
	}
	group := r.find(ctx, masters, h)
	r.remember(client, group)
	return r.pushAt(ctx, masters[group], h, body)
}

// pushAt is like push for one master, whose address may be empty.
func (r *ReplyRelay) pushAt(
	ctx context.Context, addr string, h *protocol.PushReplyRequest, body []byte,
) (*remoting.Command, error) {
	if addr == "" {
		return nil, errNoRequester
	}
	resp, err := r.Client.Call(ctx, addr, pushRequest(h, body))
	if err == nil && resp.Code == protocol.QueryNotFound {
		return nil, errNoRequester
	}
	return resp, err
}

// find returns the first other broker group whose master reports the client of a reply as connected, or "".
func (r *ReplyRelay) find(ctx context.Context, masters coordinator.Masters, h *protocol.PushReplyRequest) string {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	var probes sync.WaitGroup
	var first sync.Once
	found := ""
	for group, addr := range masters {
		if group == r.Broker || addr == "" {
			continue
		}
		probes.Go(func() {
			req := pushRequest(h, nil)
			req.Fields.Add(protocol.ReplyProbeField, "true")
			if resp, err := r.Client.Call(ctx, addr, req); err == nil && resp.Code == protocol.Success {
				first.Do(func() { found = group })
				cancel()
			}
		})
	}
	probes.Wait()
	return found
}

func (r *ReplyRelay) lastGroup(client string) string {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.groups[client]
}

func (r *ReplyRelay) remember(client, group string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if group == "" || len(client) > maxRequesterID {
		delete(r.groups, client)
		return
	}
	if r.groups == nil || len(r.groups) >= maxRequesters {
		r.groups = map[string]string{}
	}
	r.groups[client] = group
}

// relay passes the reply in x to h.Relay, and later calls r.pushed. It does not block.
func (h *ReplyHandler) relay(x *remoting.Exchange, r *reply, head *protocol.PushReplyRequest, body []byte) {
	memory, ok := x.ReserveCopy()
	if !ok {
		r.pushed(router.ErrNoMemory)
		return
	}
	if !h.Background.Begin() {
		memory.Release()
		r.pushed(requesterNotFound(r.requester))
		return
	}
	body = slices.Clone(body)
	go func() {
		defer h.Background.Done()
		defer memory.Release()
		ctx, cancel := context.WithTimeout(h.Background.Ending(), pushReplyTimeout)
		defer cancel()
		answer, err := h.Relay.push(ctx, r.requester, head, body)
		r.pushed(pushFailure(r.requester, answer, err))
	}()
}

// ServeRelayed serves PUSH_REPLY_MESSAGE_TO_CLIENT from another master. It never relays the reply again.
func (h *ReplyHandler) ServeRelayed(x *remoting.Exchange) (*remoting.Command, error) {
	var head protocol.PushReplyRequest
	if err := header.Decode(x.Request.Fields, &head); err != nil {
		return nil, err
	}
	client, _ := message.FindProperty([]byte(head.Properties), message.PropReplyTo)
	conn := h.Producers.FindProducer(client)
	if conn == nil {
		return &remoting.Command{Code: protocol.QueryNotFound}, nil
	}
	if x.Request.Fields.Text(protocol.ReplyProbeField) != "" {
		return &remoting.Command{}, nil
	}
	sender, to := x.Conn.ID(), x.ReplyTo()
	if !h.pushing.Take(sender, h.Config.Load().Pools.ReplyCapacity) {
		return nil, errTooManyPushed
	}
	CallClient(conn, pushRequest(&head, x.Request.Body), pushReplyTimeout, func(answer *remoting.Command, err error) {
		h.pushing.Release(sender)
		resp := &remoting.Command{}
		if failed := pushFailure(string(client), answer, err); failed != nil {
			resp.Code, resp.Remark = failed.Code, failed.Remark
		}
		to.Send(resp)
	})
	return nil, nil
}
