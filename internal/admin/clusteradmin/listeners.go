// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package clusteradmin

import (
	"context"
	"fmt"
	"slices"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Listener is a listener of one server.
type Listener struct {
	Server string `json:"server"` // the address of its name server
	protocol.ListenerInfo
}

// Listeners returns the listeners of all servers. If some servers fail, it returns those of the others with the error.
func Listeners(ctx context.Context, a *admin.Conn) ([]Listener, error) {
	return askListeners(ctx, a, "list the listeners", "", &remoting.Command{Code: protocol.GetListeners})
}

// SetListener changes the advertised address of a listener, and returns the changed listeners. server is one
// Listener.Server, or "" for all servers that have a listener of the name.
func SetListener(ctx context.Context, a *admin.Conn, server, name, advertised string) ([]Listener, error) {
	return changeListener(ctx, a, server, &protocol.SetListenerHeader{Name: name, Advertised: advertised})
}

// ResetListener is like SetListener, but restores the advertised address from the configuration of each server.
func ResetListener(ctx context.Context, a *admin.Conn, server, name string) ([]Listener, error) {
	return changeListener(ctx, a, server, &protocol.SetListenerHeader{Name: name, Reset: true})
}

func changeListener(
	ctx context.Context, a *admin.Conn, server string, h *protocol.SetListenerHeader,
) ([]Listener, error) {
	name := h.Name
	req := &remoting.Command{Code: protocol.SetListener, Header: header.Of(h)}
	all, err := askListeners(ctx, a, "change listener "+name, server, req)
	changed := slices.DeleteFunc(all, func(l Listener) bool { return l.Name != name })
	if err == nil && len(changed) == 0 {
		err = admin.UnknownName("no listener is called %q: see 'goddard listener list', and --listener of 'goddard server'", name)
	}
	return changed, err
}

// askListeners sends a request whose response is a ListenerList to one server, or with "" to all.
func askListeners(ctx context.Context, a *admin.Conn, op, only string, req *remoting.Command) ([]Listener, error) {
	addrs, err := listenerServers(ctx, a)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", op, err)
	}
	var servers []admin.NameServer
	for _, addr := range addrs {
		if only == "" || only == addr {
			servers = append(servers, admin.NameServer(addr))
		}
	}
	if len(servers) == 0 {
		return nil, admin.UnknownName("no server has the address %q: there %s", only, admin.ListNames("is", "are", addrs))
	}
	lists, err := admin.Each(op, servers, func(server admin.NameServer) (listeners []Listener, err error) {
		list, err := readListeners(a.Ask(ctx, string(server), req))
		for _, info := range list.Listeners {
			listeners = append(listeners, Listener{string(server), info})
		}
		return listeners, err
	})
	return slices.Concat(lists...), err
}

// listenerServers returns the servers of the cluster or, without controllers, the addresses that the user has given.
func listenerServers(ctx context.Context, a *admin.Conn) ([]string, error) {
	list, err := readListeners(a.AskNameServer(ctx, &remoting.Command{Code: protocol.GetListeners}))
	addrs := list.Servers
	if err == nil && len(addrs) == 0 {
		addrs, err = a.NameServers(ctx)
	}
	return slices.Sorted(slices.Values(addrs)), err
}

// readListeners decodes a response. The list is empty for a server that lacks the requested listener, or runs RocketMQ.
func readListeners(resp *remoting.Command, err error) (list protocol.ListenerList, _ error) {
	switch {
	case admin.IsCode(err, protocol.QueryNotFound), admin.IsCode(err, protocol.RequestCodeNotSupported):
		return list, nil
	case err == nil:
		err = javajson.Unmarshal(resp.Body, &list)
	}
	return list, err
}
