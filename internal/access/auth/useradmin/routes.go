// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package useradmin serves the requests that read and change users: those of RocketMQ's mqadmin (java.go), and those of 'goddard user' and
// 'goddard acl'. Any broker serves them, master or not. RocketMQ: the AUTH_ requests of AdminBrokerProcessor.
//
// Not supported: the requests of RocketMQ 4 that edit plain_acl.yml (50 to 54).
package useradmin

import (
	"encoding/json"
	"errors"

	"github.com/goddard-mq/goddard/internal/access/auth"
	"github.com/goddard-mq/goddard/internal/access/router"
	"github.com/goddard-mq/goddard/internal/cluster/metadata"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// handler serves the requests. They wait for the controllers or the disk.
type handler struct {
	users  *auth.Directory
	gate   router.Gate
	broker string // identifies the broker that answers
}

// Routes returns the routes of a broker with an address. Without access control they refuse requests, except those of mqadmin on this
// machine if users.AllowLocalAdmin is true; users may be nil then.
func Routes(users *auth.Directory, gate router.Gate, broker string) []router.Route {
	h := &handler{users, gate, broker}
	// The pool is their own: without a quorum, changes wait for seconds.
	pool := router.NewPool(router.PoolConfig{Name: "users", Workers: 4, Capacity: 1000})
	rocketMQ := []router.Route{
		{Code: protocol.AuthCreateUser, Name: "create user", Handle: h.createUser},
		{Code: protocol.AuthUpdateUser, Name: "update user", Handle: h.updateUser},
		{Code: protocol.AuthDeleteUser, Name: "delete user", Handle: h.deleteUser},
		{Code: protocol.AuthGetUser, Name: "user", Handle: h.getUser},
		{Code: protocol.AuthListUser, Name: "users", Handle: h.listUsers},
		{Code: protocol.AuthCreateACL, Name: "create acl", Handle: h.setACL},
		{Code: protocol.AuthUpdateACL, Name: "update acl", Handle: h.setACL},
		{Code: protocol.AuthDeleteACL, Name: "delete acl", Handle: h.deleteACL},
		{Code: protocol.AuthGetACL, Name: "acl", Handle: h.getACL},
		{Code: protocol.AuthListACL, Name: "acls", Handle: h.listACLs},
	}
	delegated := router.Rights{Delegated: true, Note: "in a namespace, only for the users who are confined to it"}
	goddard := []router.Route{
		{Code: protocol.ListUsers, Name: "list users", Handle: h.list, Rights: delegated},
		{Code: protocol.ChangeUser, Name: "change user", Handle: h.change, Rights: delegated},
		{Code: protocol.ExplainAccess, Name: "explain access", Handle: h.explain},
		{Code: protocol.ListRefusals, Name: "list refusals", Handle: h.refusals},
	}
	protect := func(routes []router.Route, allowLocal bool) []router.Route {
		for i := range routes {
			r := &routes[i]
			r.Access, r.Pool = router.Manage.On(router.Cluster), pool
			switch {
			case gate.Guard != nil:
			case allowLocal:
				r.Handle = onlyLocal(r.Handle)
			default:
				r.Handle, r.Pool = refuse, nil
			}
		}
		return routes
	}
	return append(protect(rocketMQ, users.AllowLocalAdmin()), protect(goddard, false)...)
}

// refuse answers while access control is off. Otherwise everybody could read secret keys, or prepare an administrator.
func refuse(*remoting.Exchange) (*remoting.Command, error) {
	return nil, protocol.Errorf(protocol.SystemError, "%s, or with --auth=log, which refuses nobody", protocol.ErrAccessOff)
}

// onlyLocal refuses requests from other machines.
func onlyLocal(handle func(*remoting.Exchange) (*remoting.Command, error)) func(*remoting.Exchange) (*remoting.Command, error) {
	return func(x *remoting.Exchange) (*remoting.Command, error) {
		if !x.Conn.IsLocal() {
			return nil, protocol.Errorf(protocol.NoPermission, "without access control, users can only be managed on the machine of the broker: run mqadmin there")
		}
		return handle(x)
	}
}

// author returns a Change with the caller of a request.
func (h *handler) author(x *remoting.Exchange, what, name string) auth.Change {
	c := h.gate.Caller(x)
	person := x.Request.Fields.Text(protocol.OnBehalfOfField)
	return auth.Change{By: c.User, Addr: c.Addr, What: what, Name: name, OnBehalfOf: person}
}

const maxBody = 1 << 20 // bytes

func decode(x *remoting.Exchange, v any) error {
	if len(x.Request.Body) > maxBody {
		return auth.Invalid("the request has more than %d bytes", maxBody)
	}
	if err := json.Unmarshal(x.Request.Body, v); err != nil {
		return auth.Invalid("the body of the request is invalid: %.200s", err)
	}
	return nil
}

func answer(v any) (*remoting.Command, error) {
	body, err := json.Marshal(v)
	return &remoting.Command{Body: body}, err
}

// refusal returns the error for the caller of a change. invalid is the code for a fault of the request.
func refusal(err error, invalid int32) error {
	switch {
	case errors.Is(err, auth.ErrNoUser), errors.Is(err, auth.ErrExists), errors.Is(err, auth.ErrInvalid), errors.Is(err, metadata.ErrInvalid):
		return &protocol.Error{Code: invalid, Remark: err.Error()}
	case errors.Is(err, metadata.ErrUnavailable):
		return &protocol.Error{Code: protocol.ServiceNotAvailable, Remark: err.Error()}
	}
	return err
}

// list serves LIST_USERS. With the field secrets, the response has the secret keys. A gRPC endpoint that runs alone
// copies them, and reports their use in the body.
func (h *handler) list(x *remoting.Exchange) (*remoting.Command, error) {
	caller := auth.Caller(h.gate.Caller(x))
	delegate, err := h.gate.Guard.Delegate(caller)
	if err != nil {
		return nil, err
	}
	var body auth.ListRequest
	valid := len(x.Request.Body) > 0 && decode(x, &body) == nil // A report that is too large must not stop the copy.
	if valid && body.Check != nil {
		return &remoting.Command{}, refusal(h.users.Check(x.Context(), auth.Change{Delegate: delegate}, body.Check), protocol.InvalidParameter)
	}
	users := h.users.Visible()
	if delegate != nil {
		users = delegate.Team(users)
	} else if valid {
		h.gate.Guard.AddUse(body.Use)
	}
	if x.Request.Fields.Text("secrets") != "true" {
		for i := range users {
			users[i] = users[i].WithoutSecrets()
		}
	}
	return answer(auth.Listing{Users: users, Shared: h.users.Shared(), LogOnly: h.gate.Guard.LogOnly(), Caller: caller.User})
}

func (h *handler) change(x *remoting.Exchange) (*remoting.Command, error) {
	var c auth.Command
	if err := decode(x, &c); err != nil {
		return nil, refusal(err, protocol.InvalidParameter)
	}
	delegate, err := h.gate.Guard.Delegate(auth.Caller(h.gate.Caller(x)))
	if err != nil {
		return nil, err
	}
	by := h.author(x, "", "")
	by.Delegate = delegate
	out, err := h.users.Do(x.Context(), by, &c)
	if err != nil {
		return nil, refusal(err, protocol.InvalidParameter)
	}
	return answer(out)
}

func (h *handler) explain(x *remoting.Exchange) (*remoting.Command, error) {
	var q auth.Question
	if err := decode(x, &q); err != nil {
		return nil, refusal(err, protocol.InvalidParameter)
	}
	return answer(h.gate.Guard.Explain(q))
}

func (h *handler) refusals(*remoting.Exchange) (*remoting.Command, error) {
	return answer(h.gate.Guard.Refusals())
}
