// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package router

import (
	"errors"
	"fmt"

	"github.com/goddard-mq/goddard/internal/access/auth"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// HandlerFunc handles a request. It returns the response, or an error, which the router turns into a response:
// protocol.Error keeps its code and remark, any other error becomes SYSTEM_ERROR with its text. It returns nil and nil if
// the response is sent through x.ReplyTo(). On a pool, x is a copy that the handler may keep. Otherwise x is valid until
// the handler returns.
type HandlerFunc func(x *remoting.Exchange) (*remoting.Command, error)

// ErrWouldBlock is returned by Route.Inline if the request has to wait for something. The router then passes a copy of
// the request to Route.Handle on Route.Pool. The copy is needed because the original is valid only until Inline
// returns.
//
// Most requests do not wait. By starting inline, they avoid both the copy and the change of goroutine.
var ErrWouldBlock = errors.New("request would block the connection's reader")

// Route maps a request code to its handler.
type Route struct {
	Code int32
	Name string // in log messages
	// Access declares what the request does. It is required.
	Access Access
	// Rights says which topics and groups the request names. Without it, the caller needs the action on all of them.
	Rights Rights
	// Resolve, if set, corrects or refuses names in the request whose meaning depends on the server's state. It runs
	// after the namespace has been added, and before the rights are checked. It must not block.
	Resolve func(x *remoting.Exchange) error
	// Inline, if set, handles the request first, on the goroutine that read it. It must not block; see ErrWouldBlock.
	Inline HandlerFunc
	// Handle runs on Pool. If Pool is nil, it runs on the goroutine that read the request and must not block.
	Handle HandlerFunc
	Pool   *Pool
}

// route is an entry of the table: a Route without Inline.
type route struct {
	Route
	codeName string            // RocketMQ's name of the code, for the gate
	onPool   *route            // handles requests for which Handle returned ErrWouldBlock
	observer remoting.Observer // may be nil

	anonymous, unchecked bool // see auth.Guard.Exempt
}

// Forwarder passes the requests that only a master serves to the master, while this broker is a replica.
type Forwarder interface {
	// Wrap returns a handler that calls handle if this broker can serve the request, and otherwise forwards or refuses
	// it. It is called while the router is built, for each handler of a route that not every server can serve.
	//
	// handle is Route.Inline or Route.Handle, so the returned handler must not block where handle would not. onPool is
	// always Route.Handle, and may block. It serves a waiting request if this broker becomes the master meanwhile.
	Wrap(by ServedBy, handle, onPool HandlerFunc) HandlerFunc
}

func newRoute(r Route, f Forwarder) *route {
	if by := r.Access.ServedBy; by != AnyServer && f != nil {
		if r.Inline != nil {
			r.Inline = f.Wrap(by, r.Inline, r.Handle)
		}
		r.Handle = f.Wrap(by, r.Handle, r.Handle)
	}
	if r.Inline == nil {
		return &route{Route: r}
	}
	onPool, inline := r, r
	onPool.Inline = nil
	inline.Handle, inline.Inline, inline.Pool = r.Inline, nil, nil
	return &route{Route: inline, onPool: &route{Route: onPool}}
}

// directCodes is the limit of codes that are looked up by index. Only a few newer requests of RocketMQ have higher ones, from
// 200050.
const directCodes = 4096

// table maps codes to routes.
type table struct {
	direct []*route
	others map[int32]*route
}

// newTable returns the table of the routes. It panics if two routes have the same code or a route declares no access, which are
// programming errors.
func newTable(routes []Route, o Observer, f Forwarder, guard *auth.Guard) table {
	t := table{others: make(map[int32]*route)}
	for _, r := range routes {
		if t.find(r.Code) != nil {
			panic(fmt.Sprintf("router: two routes for code %d", r.Code))
		}
		if !r.Access.declared() {
			panic(fmt.Sprintf("router: route %q for code %d: %v", r.Name, r.Code, errUndeclared))
		}
		e := newRoute(r, f)
		e.codeName = protocol.CodeName(r.Code)
		if guard != nil && r.Access.Action != Internal && r.Access.Action != Manage {
			e.anonymous, e.unchecked = guard.ExemptCode(r.Code)
		}
		if o != nil {
			e.observer = o.Route(r.Code, r.Name, e.Pool.Name())
		}
		if r.Code < 0 || r.Code >= directCodes {
			t.others[r.Code] = e
			continue
		}
		for int(r.Code) >= len(t.direct) {
			t.direct = append(t.direct, nil)
		}
		t.direct[r.Code] = e
	}
	return t
}

// find returns the route of code, or nil.
func (t *table) find(code int32) *route {
	if uint32(code) < uint32(len(t.direct)) {
		return t.direct[code]
	}
	return t.others[code]
}
