// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package bornhost lets an endpoint name its client in a send request, so that the master stores the client's address with the
// message. Package router decides whether the master believes it.
package bornhost

import (
	"context"
	"net/netip"

	"github.com/goddard-mq/goddard/internal/transport/remoting"
)

// The flag saves all other sends the search for the field. Java brokers ignore both.
const (
	field = "goddardBornHost"
	flag  = 1 << 18
)

// Set adds to a send request the address of the client whose message it carries.
func Set(req *remoting.Command, client netip.AddrPort) {
	req.Flag |= flag
	req.Fields.Add(field, client.String())
}

// Of returns the address that Set has added to a request. ok is false if there is no valid one.
func Of(req *remoting.Command) (client netip.AddrPort, ok bool) {
	if req.Flag&flag == 0 {
		return client, false
	}
	client, err := netip.ParseAddrPort(req.Fields.Text(field))
	return netip.AddrPortFrom(client.Addr().WithZone(""), client.Port()), err == nil
}

type contextKey struct{}

// NewContext returns a context in which a producer of the Go SDK names a client in its sends.
func NewContext(ctx context.Context, client netip.AddrPort) context.Context {
	return context.WithValue(ctx, contextKey{}, client)
}

// SetFromContext calls Set with the client that was passed to NewContext, if there is one.
func SetFromContext(ctx context.Context, req *remoting.Command) {
	if client, ok := FromContext(ctx); ok {
		Set(req, client)
	}
}

// FromContext returns the client that was passed to NewContext.
func FromContext(ctx context.Context) (client netip.AddrPort, ok bool) {
	client, ok = ctx.Value(contextKey{}).(netip.AddrPort)
	return client, ok
}
