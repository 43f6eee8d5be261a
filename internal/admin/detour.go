// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package admin

// A tool does not always reach a broker at the address in the routes: it may run inside the container whose forwarded port they name.

import (
	"context"
	"net"
	"net/netip"
	"net/url"
	"slices"
	"strconv"
	"time"

	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/vsync"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

type dialFunc = func(ctx context.Context, addr string) (net.Conn, error)

// detours has other addresses of brokers, by their addresses in routes.
type detours struct {
	typed      vsync.Map                 // string: what the user has given to Identify. It is always used
	registered vsync.Map                 // string: the address behind a mapped address. It is used if that fails
	mapped     vsync.Pointer[url.Values] // protocol.MappedField of the last list of brokers
	unlisted   vsync.Map                 // Node: a result of Identify that the name servers do not have
}

// mappedDialTimeout limits an attempt to connect to a mapped address if there is another address to try.
const mappedDialTimeout = time.Second

// around returns a dial function that takes the detours. Without dial there are none.
func (d *detours) around(dial dialFunc) dialFunc {
	if dial == nil {
		return nil
	}
	return func(ctx context.Context, addr string) (net.Conn, error) {
		if typed, ok := d.typed.Load(addr); ok {
			return dial(ctx, typed.(string))
		}
		registered, ok := d.registered.Load(addr)
		if !ok {
			return dial(ctx, addr)
		}
		short, cancel := context.WithTimeout(ctx, mappedDialTimeout)
		defer cancel()
		if conn, err := dial(short, addr); err == nil {
			return conn, nil
		}
		return dial(ctx, registered.(string))
	}
}

// RouteAddr returns the address that the last result of Clusters has for the registered address of a broker, which controllers report.
func (a *Conn) RouteAddr(registered string) string {
	if pairs := a.detours.mapped.Load(); pairs != nil {
		for mapped, behind := range *pairs {
			if slices.Contains(behind, registered) {
				return mapped
			}
		}
	}
	return registered
}

// noteMapped stores the mapped addresses in a response of a name server. The registered addresses become detours only if the name server is on
// this machine and no port is forwarded in between. Elsewhere, they could lead to the brokers of another cluster.
func (a *Conn) noteMapped(req, resp *remoting.Command) {
	pairs, _ := url.ParseQuery(resp.Fields.Text(protocol.MappedField)) // the valid pairs count
	if req.Code == protocol.GetBrokerClusterInfo {
		a.detours.mapped.Store(&pairs)
	}
	seen, err := netip.ParseAddrPort(resp.Fields.Text(protocol.SeenFromField))
	if err != nil || !seen.Addr().IsLoopback() {
		return
	}
	for _, conn := range a.conns.All() {
		if conn.LocalAddr() != seen.String() {
			continue
		}
		for mapped, registered := range pairs {
			if len(registered) == 1 {
				a.detours.registered.Store(mapped, registered[0])
			}
		}
	}
}

// Identify returns the Target.Broker for any address at which a broker answers, such as localhost:10911. Later requests to this broker go to
// addr. If no name server has the broker, only the calls that use Nodes find it. Other texts are returned unchanged.
func (a *Conn) Identify(ctx context.Context, addr string) string {
	if _, _, err := net.SplitHostPort(addr); err != nil {
		return addr
	}
	listed := map[string]string{}         // names by address
	nodes, _ := a.Nodes(ctx, AllClusters) // as in RocketMQ, the address of a broker needs no name server
	for _, n := range nodes {
		listed[n.Addr] = n.Name
	}
	if a.conns.IsListener(addr) && len(nodes) > 0 && nodes[0].Name == nodes[len(nodes)-1].Name {
		return nodes[0].Addr // it leads to the master of the only group
	}
	if listed[addr] != "" || a.servers.Has(addr) {
		return addr
	}
	values, err := a.SettingsAt(ctx, NodeSettings(Node{Addr: addr}))
	if err != nil {
		a.Notice("cannot ask which broker is at %s: %v", addr, err)
		return addr
	}
	routed := net.JoinHostPort(values["brokerIP1"], values["listenPort"])
	if name, ok := listed[routed]; ok && name == values["brokerName"] {
		a.detours.typed.Store(routed, addr)
		return routed
	}
	id, _ := strconv.ParseInt(values["brokerId"], 10, 64)
	b := Broker{Cluster: values["brokerClusterName"], Name: values["brokerName"], Addr: addr}
	a.detours.unlisted.Store(addr, Node{b, id})
	return addr
}
