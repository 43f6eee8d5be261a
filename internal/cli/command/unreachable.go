// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package command

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// addressRemedy returns the remedy if an error is that a broker cannot be reached at the address that it advertises, or else "".
func (c *Connection) addressRemedy(err error) string {
	failed, ok := errors.AsType[*remoting.ConnectError](err)
	if !ok || isNoNameServer(err) || errors.Is(failed, context.Canceled) || slices.Contains(c.NameServers, failed.Addr) || c.tlsRemedy(err) != "" {
		return ""
	}
	quiet := *c
	quiet.ErrOut = nil
	a, err := quiet.Admin(similarTimeout)
	if err != nil {
		return ""
	}
	defer func() { _ = a.Close() }()
	ctx, cancel := context.WithTimeout(context.Background(), similarTimeout)
	defer cancel()
	if _, err := a.Nodes(ctx, admin.Target{Broker: failed.Addr}); err != nil { // the user has typed the address, or the broker has stopped
		return ""
	}
	return fmt.Sprintf("the name server answers, but the advertised address %s cannot be reached from here. If the broker runs, "+
		"start its server with --advertise HOST, or behind a forwarded port with --listener NAME=BIND_HOST:PORT,ADVERTISED_HOST:PORT", failed.Addr)
}

// WarnIfUnreachable is for commands that retry without end. It prints the remedy if no master of a route can be reached.
func (c *Connection) WarnIfUnreachable(ctx context.Context, a *admin.Conn, route *protocol.TopicRouteData) {
	ctx, cancel := context.WithTimeout(ctx, a.Timeout())
	defer cancel()
	var first error
	for _, b := range route.BrokerDatas {
		if b.Master() == "" {
			continue
		}
		_, err := a.Connect(ctx, b.Master())
		if err == nil {
			return
		}
		first = cmp.Or(first, err)
	}
	if remedy := c.addressRemedy(first); remedy != "" {
		a.Notice("%s", remedy)
	}
}
