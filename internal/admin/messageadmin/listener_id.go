// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package messageadmin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strconv"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// behindListener returns the message with an offset id that a client has got through a listener. The argument host is
// the listener's address in that id, and becomes the store host of the result. If no listener has that address, or no
// broker group has the message, behindListener returns the error notFound.
func behindListener(
	ctx context.Context, a *admin.Conn, t admin.Target, host netip.AddrPort, physicalOffset int64, notFound error,
) (*Stored, error) {
	resp, err := a.AskNameServer(ctx, &remoting.Command{Code: protocol.GetListeners})
	var list protocol.ListenerList
	if err != nil || javajson.Unmarshal(resp.Body, &list) != nil {
		return nil, notFound // RocketMQ has no listeners, and not every user may list them
	}
	t.All = true
	brokers, err := a.Readable(ctx, t)
	if err != nil {
		return nil, err
	}
	brokers = slices.DeleteFunc(brokers, func(b admin.Broker) bool {
		return !slices.ContainsFunc(list.Listeners, func(l protocol.ListenerInfo) bool {
			return advertisesAt(l, b.Name, host)
		})
	})
	id := message.OffsetID(host, physicalOffset)
	found, err := admin.Each("ask for message "+id, brokers, func(b admin.Broker) (*Stored, error) {
		m, err := InLog(ctx, a, b, physicalOffset)
		if errors.Is(err, ErrNoMessage) {
			return nil, nil
		}
		return m, err
	})
	found = slices.DeleteFunc(found, func(m *Stored) bool { return m == nil })
	switch {
	case err != nil:
		return nil, err
	case len(found) == 0:
		return nil, notFound
	case len(found) > 1:
		return nil, fmt.Errorf("offset id %s fits a message of %s and a message of %s, because these broker groups "+
			"share the port of a listener: choose the group with --broker, or use the message's unique id",
			id, found[0].Broker, found[1].Broker)
	}
	found[0].StoreHost = host
	return found[0], nil
}

// advertisesAt reports whether a listener may give the address host to the messages of a broker group. Unless the
// listener advertises an IP address, only the port is compared, because a host name can have changing IP addresses.
func advertisesAt(l protocol.ListenerInfo, group string, host netip.AddrPort) bool {
	addr := cmp.Or(l.Groups[group], l.Advertised, l.Bind)
	if exact, err := netip.ParseAddrPort(addr); err == nil && l.Advertised != "" {
		return exact == host
	}
	_, port, _ := net.SplitHostPort(addr)
	return port == strconv.Itoa(int(host.Port()))
}
