// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package admin

// This file saves round trips. A query often has several parts, each of which first asks where its brokers are.

import (
	"context"

	"github.com/goddard-mq/goddard/internal/routing/route"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/vsync"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Start calls f on another goroutine, and returns a function that waits for its results.
func Start[T any](f func() (T, error)) (wait func() (T, error)) {
	var value T
	var err error
	done := make(chan struct{})
	go func() {
		defer close(done)
		value, err = f()
	}()
	return func() (T, error) {
		<-done
		return value, err
	}
}

// LookUp returns a context for one query about a topic. Within that context, the Conn requests each route and the list
// of brokers only once. LookUp sends the first two of these requests, and does not wait for them.
//
// Never make a change with that context: it would see neither a new master nor the changed route.
func (a *Conn) LookUp(ctx context.Context, topic string) context.Context {
	ctx = context.WithValue(ctx, lookupKey{a}, new(vsync.Map))
	go func() { _, _ = route.Fetch(ctx, a.servers, topic) }()
	go func() { _, _ = a.servers.Call(ctx, &remoting.Command{Code: protocol.GetBrokerClusterInfo}) }()
	return ctx
}

// ConnectAhead begins to connect to a server that a later step needs, and does not wait. That step reports a failure.
func (a *Conn) ConnectAhead(ctx context.Context, addr string) {
	if addr != "" {
		go func() { _, _ = a.Connect(ctx, addr) }()
	}
}

// lookupKey is the key of a context's map from each question to its *answer.
type lookupKey struct{ conn *Conn }

// question identifies a request to a name server.
type question struct {
	addr, topic string
	code        int32
}

// answer is the outcome of a question.
type answer struct {
	once vsync.Once
	resp *remoting.Command
	err  error
}

// lookupCaller sends the requests to name servers, unless their context has the answer.
type lookupCaller struct {
	next route.Caller
	key  lookupKey
}

// Call implements route.Caller.
func (c lookupCaller) Call(ctx context.Context, addr string, req *remoting.Command) (*remoting.Command, error) {
	answers, ok := ctx.Value(c.key).(*vsync.Map)
	if !ok || (req.Code != protocol.GetRouteInfoByTopic && req.Code != protocol.GetBrokerClusterInfo) {
		return c.next.Call(ctx, addr, req)
	}
	q := question{addr: addr, code: req.Code, topic: req.Fields.Text("topic")}
	if req.Header != nil {
		q.topic = header.Collect(req.Header).Text("topic")
	}
	stored, _ := answers.LoadOrStore(q, new(answer))
	shared := stored.(*answer)
	shared.once.Do(func() { shared.resp, shared.err = c.next.Call(ctx, addr, req) })
	if shared.err != nil {
		return nil, shared.err
	}
	return new(*shared.resp), nil // The caller may change the remark.
}
