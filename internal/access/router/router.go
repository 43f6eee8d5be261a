// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package router

import (
	"context"
	"errors"
	"log/slog"
	"runtime/debug"
	"slices"
	"sync/atomic"
	"time"

	"github.com/goddard-mq/goddard/internal/access/namespace"
	"github.com/goddard-mq/goddard/internal/budget"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Config is the configuration of a Router.
type Config struct {
	Logger    *slog.Logger // if nil, nothing is logged
	Role      string       // "broker" or "nameserver"; added to each log message
	Observer  Observer     // observes the requests, and may be nil
	Gate      Gate
	Forwarder Forwarder // if nil, this server serves all requests itself
}

// Router passes requests to their handlers. It implements remoting.Handler.
type Router struct {
	log    *slog.Logger
	gate   Gate
	table  table
	pools  []*Pool
	routes []Route
	state  atomic.Int32

	refusals RefusalGuard
}

var _ remoting.Handler = (*Router)(nil)

// These are the states of a Router, in the order in which it passes through them.
const (
	open int32 = iota
	// In the state shuttingDown, the router answers with GO_AWAY if the client understands that response.
	shuttingDown
	closed // refuses all requests
)

// New returns a router with the given routes. It panics if a route declares no Access.
func New(cfg Config, routes []Route) *Router {
	log := cfg.Logger
	if log == nil {
		log = slog.New(slog.DiscardHandler)
	}
	if cfg.Role != "" {
		log = log.With("role", cfg.Role)
	}
	if decorate := cfg.Gate.Decorate; decorate != nil {
		routes = slices.Clone(routes)
		for i := range routes {
			routes[i] = decorate(cfg.Gate, routes[i])
		}
	}
	r := &Router{
		routes: routes,
		log:    log,
		gate:   cfg.Gate,
		table:  newTable(routes, cfg.Observer, cfg.Forwarder, cfg.Gate.Guard),
	}
	seen := make(map[*Pool]bool)
	for _, route := range routes {
		if l := route.Pool; l != nil && !seen[l] {
			seen[l] = true
			r.pools = append(r.pools, l)
		}
	}
	return r
}

// Routes returns the routes of the router, from which documentation is generated. The caller must not modify them.
func (r *Router) Routes() []Route { return r.routes }

// goAwayVersion is the last client version that does not understand the response GO_AWAY: RocketMQ 5.3.1.
const goAwayVersion = 475

// ServeCommand passes a request to its handler, or refuses it. Like RocketMQ, it checks first that the request code is
// known, then that the server is not stopping, and then the caller's rights.
func (r *Router) ServeCommand(x *remoting.Exchange) {
	namespace.Reset(x)
	x = r.refusals.Wrap(x, r.log)
	route := r.table.find(x.Request.Code)
	if route == nil {
		x.ReplyTo().Queue(answerOf(protocol.Errorf(protocol.RequestCodeNotSupported,
			" request type %d not supported", x.Request.Code)))
		return
	}
	x.Observer = route.observer
	if state := r.state.Load(); state != open {
		if err := StopRefusal(x.Request.Version); state == closed || err.Code == protocol.GoAway {
			r.refuse(x, err)
			return
		}
	}
	err := r.gate.admit(x, route)
	if err == nil {
		err = r.gate.Namespaces.Claim(&x.Request)
	}
	if err != nil {
		r.refuse(x, err)
		return
	}
	// Remember which user this connection belongs to. Skip forwarded requests: a replica forwards the requests of many
	// users over one connection, so that connection belongs to none of them.
	if x.User != "" && !IsForwarded(&x.Request) {
		x.Conn.SetUser(x.User)
	}
	if route.Pool == nil {
		r.handle(route, x, false)
		return
	}
	r.submit(route, x)
}

// submit passes a copy of the request to route.Pool, the worker pool that runs the handler of this request code.
func (r *Router) submit(route *route, x *remoting.Exchange) {
	if err := route.Pool.submit(r, route, x); err != nil {
		r.refuse(x, err)
	}
}

// StopRefusal returns the error for a request that was not executed because the server is stopping. The error depends
// on the given version of the client. Clients newer than RocketMQ 5.3.1 get GO_AWAY, which makes them repeat the
// request on a new connection.
func StopRefusal(version int32) *protocol.Error {
	if version > goAwayVersion {
		return &protocol.Error{Code: protocol.GoAway, Remark: "please go away"}
	}
	return &protocol.Error{Code: protocol.ServiceNotAvailable, Remark: "shutting down"}
}

// refuse answers the request with err. Only the goroutine that reads the connection may call it.
func (r *Router) refuse(x *remoting.Exchange, err error) {
	x.ReplyTo().Queue(answerOf(err))
}

// handle calls the handler and sends its response.
//
// If writeNow is true, the response is written to the connection at once. If it is false, the response is only queued,
// so that several responses share one write. Only the goroutine that reads the connection may pass false, because it
// writes the queued responses afterwards.
func (r *Router) handle(route *route, x *remoting.Exchange, writeNow bool) {
	x.Memory = x.Conn.Account().Reservation()
	defer x.Memory.Release()
	resp, err := r.call(route, x)
	switch {
	case err == nil && resp == nil:
		return // the handler sends the response itself, later
	case err == nil:
		if size := resp.BodyLen(); size > budget.SmallBytes && !reserveResponse(route, x, size, writeNow) {
			resp = answerOf(ErrNoMemory)
		}
	case err == ErrWouldBlock && route.onPool != nil:
		r.submit(route.onPool, x)
		return
	default:
		resp = answerOf(err)
		if resp.Code == protocol.SystemError {
			r.logError(route, x, err)
		}
	}
	if writeNow {
		x.ReplyTo().Send(resp)
	} else {
		x.ReplyTo().Queue(resp)
	}
}

// call calls the handler of the route. If the handler panics, call logs the panic and returns an error, so that
// only this request fails.
func (r *Router) call(route *route, x *remoting.Exchange) (resp *remoting.Command, err error) {
	defer func() {
		if p := recover(); p != nil {
			r.log.Error("handler panic", "request", route.Name, "code", route.Code, "addr", x.Conn.RemoteAddr(),
				"panic", p, "stack", string(debug.Stack()))
			resp, err = nil, protocol.Errorf(protocol.SystemError, "internal error: %v", p)
		}
	}()
	return route.Handle(x)
}

// logError logs an error that a handler has returned. An invalid header field or a *protocol.Error is an expected
// answer to the client, and is logged only at the debug level. Other errors are logged as warnings.
func (r *Router) logError(route *route, x *remoting.Exchange, err error) {
	level := slog.LevelWarn
	var field *header.FieldError
	var known *protocol.Error
	if errors.As(err, &field) || errors.As(err, &known) {
		level = slog.LevelDebug
	}
	r.log.Log(context.Background(), level, "request failed",
		"request", route.Name, "addr", x.Conn.RemoteAddr(), "err", err)
}

// answerOf returns the response for an error.
func answerOf(err error) *remoting.Command {
	if errors.Is(err, budget.ErrNoMemory) {
		err = ErrNoMemory
	}
	if e, ok := errors.AsType[*protocol.Error](err); ok {
		return &remoting.Command{Code: e.Code, Remark: e.Remark}
	}
	return &remoting.Command{Code: protocol.SystemError, Remark: err.Error()}
}

// GoAway starts a graceful shutdown. From now on, the router answers clients newer than RocketMQ 5.3.1 with GO_AWAY,
// which makes them connect to another server. It handles the requests of older clients until Close is called. RocketMQ
// has this behaviour with the setting enableShutdownGracefully.
func (r *Router) GoAway() { r.state.CompareAndSwap(open, shuttingDown) }

// Close makes the router refuse further requests. It then waits up to d for the router's worker pools to
// finish their waiting and running requests.
//
// Routers can share a worker pool. If another router keeps adding requests to such a pool, Close may wait for the whole
// of d.
func (r *Router) Close(d time.Duration) {
	r.state.Store(closed)
	timer := time.NewTimer(d)
	defer timer.Stop()
	for _, l := range r.pools {
		select {
		case <-l.whenIdle():
		case <-timer.C:
			r.log.Warn("shutdown does not wait longer for running requests", "lane", l.Name(), "waiting", l.Size())
			return
		}
	}
}

// RefusalOf returns the response that refuses a request with err.
//
// To look like RocketMQ's refusals, the response has an empty object "extFields" when it is encoded as JSON. There is
// one small difference: RocketMQ omits that object for request codes that have no response header. RefusalOf always
// includes it, because it does not know the request code.
func RefusalOf(err error) *remoting.Command {
	if e, ok := errors.AsType[*protocol.Error](err); ok {
		return &remoting.Command{Code: e.Code, Remark: e.Remark, EmptyFields: true}
	}
	return &remoting.Command{Code: protocol.SystemError, Remark: err.Error(), EmptyFields: true}
}
