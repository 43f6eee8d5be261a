// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package node

import (
	"cmp"
	"context"
	"errors"
	"net"
	"net/netip"
	"time"

	"github.com/goddard-mq/goddard/internal/access/router"
	"github.com/goddard-mq/goddard/internal/cluster/dataformat"
	"github.com/goddard-mq/goddard/internal/config"
	"github.com/goddard-mq/goddard/internal/listener"
	"github.com/goddard-mq/goddard/internal/routing/route"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
)

// RoleListener is the name of the listeners in errors, on /readyz and in logs.
const RoleListener = "listener"

// ListenerConfig is the configuration of a port that serves everything that clients need.
type ListenerConfig = listener.Config

// ParseListener reads the value of --listener. An empty host to bind is replaced by defaultHost.
func ParseListener(text, defaultHost string) (ListenerConfig, error) {
	return listener.Parse(text, defaultHost)
}

// openListeners opens the ports of the listeners that are optional, or of the others. It returns the errors.
func (p *ports) openListeners(ctx context.Context, cfg *Config, optional bool) (faults ListenErrors) {
	for _, c := range cfg.Listeners {
		if c.Optional != optional {
			continue
		}
		l, err := listener.Open(c, func(addr string) (net.Listener, error) { return listen(ctx, cfg.Env, RoleListener, addr) })
		if err == nil {
			p.listeners = append(p.listeners, l)
			continue
		}
		fault, _ := errors.AsType[*ListenError](err)
		faults = append(faults, cmp.Or(fault, &ListenError{Role: RoleListener, Addr: c.Bind, Err: err}))
	}
	return faults
}

// storeHostAt returns the store host of the messages for a connection that has arrived at the address local. The result
// is invalid if local does not belong to a listener.
func (p *ports) storeHostAt(local netip.AddrPort) netip.AddrPort {
	for _, l := range p.listeners {
		if host := l.StoreHostAt(local); host.IsValid() {
			return host
		}
	}
	return netip.AddrPort{}
}

// adviceFor returns why an optional listener cannot have its address, and the remedy. The other ports have priority, because earlier releases
// opened them with the same configuration.
func (p *ports) adviceFor(addr string) string {
	host, _, _ := net.SplitHostPort(addr)
	switch {
	case p.http != nil && addr == hostPort(host, portOf(p.http)):
		return "health checks and metrics keep this port, as in earlier releases; to give it to clients, move them with --http-listen :PORT"
	case p.grpc != nil && addr == hostPort(host, portOf(p.grpc)):
		return "the gRPC endpoint has this port; change grpcServerPort or --grpc-listen, and remotingListenPort then serves both protocols"
	}
	return "the port is not available; choose another number"
}

// listenerRole is the listeners as a role. Run accepts their connections.
type listenerRole struct{ *listener.Server }

func (listenerRole) Serve(net.Listener) error         { return nil }
func (listenerRole) ChangeSettings([]config.KV) error { return nil }
func (listenerRole) Leave()                           {}

// keyedGate returns the gate for routes that belong to no role.
func (n *node) keyedGate() router.Gate {
	gate := n.gate()
	gate.Key = n.key
	return gate
}

// newListeners creates the server of the listeners, also if there are none: the name server has its routes.
func (n *node) newListeners(context.Context) (err error) {
	for _, fault := range n.ports.listenerFaults {
		n.log.Warn("classic clients cannot connect to remotingListenPort: "+n.ports.adviceFor(fault.Addr), "err", fault)
	}
	wire := remoting.DefaultConfig()
	wire.FullHold = listenerHold
	wire.Compression = n.compression
	wire.TLS, wire.AcceptPlain, wire.Memory = n.key.ServerConfig(), n.key.AcceptPlain, n.cfg.Memory
	if n.proxy != nil {
		wire.HTTP2 = n.proxy.Adopt
	}
	wire.ProxyProtocolFrom = n.cfg.balancers()
	d := listener.Deps{
		Logger: n.log, Metrics: n.registry, Gate: n.keyedGate(), Wire: wire, View: n.ownView, Local: n.local.guests, Dial: n.dialAsServer, Sign: n.signAsServer,
		Lookup: n.key.Lookup, AddressFile: n.cfg.ListenerFile, FS: n.cfg.Env.PrivateFS(),
		NameServers: func() []string {
			if c := n.self.controller.Load(); c != nil {
				return c.Info().NameServers
			}
			return nil
		},
	}
	if n.cfg.NameServer == nil && len(n.ports.listeners) > 0 {
		d.View, err = n.remoteView(remoting.NewClient(nil, d.Dial, n.signedWire()))
	}
	n.listeners = listener.New(n.ports.listeners, d)
	return err
}

// startListeners serves the listeners. They are stopped before the brokers, which answer their last requests.
func (n *node) startListeners(context.Context) error {
	if len(n.ports.listeners) == 0 {
		return nil
	}
	var nameServer listener.NameServer
	if n.nameServer != nil {
		nameServer = n.nameServer
	}
	if err := n.listeners.Start(nameServer); err != nil {
		return err
	}
	n.startEntrance(RoleListener, listenerRole{n.listeners})
	return nil
}

// ownView returns what the name server and the controller of this process know.
func (n *node) ownView(context.Context) (listener.View, error) {
	v, c := listener.View{Brokers: n.nameServer.Brokers()}, n.self.controller.Load()
	if c == nil {
		return v, nil
	}
	masters, _ := c.Masters()
	for name := range masters {
		if _, registered := v.Brokers[name]; !registered {
			v.Brokers[name] = nil
		}
	}
	for _, m := range c.Members() {
		v.Members = append(v.Members, m.Addr)
	}
	v.Numbers = c.GroupNumbers()
	v.RelaysReplies = n.clusterFormat() >= dataformat.V11
	return v, nil
}

// remoteView returns the function with which a process without a name server asks for the brokers. The node closes conns when it stops.
func (n *node) remoteView(conns *remoting.Client) (_ func(context.Context) (listener.View, error), err error) {
	n.stopFuncs = append(n.stopFuncs, conns.Close)
	var addrs route.Addresses
	if n.cfg.Broker == nil && n.cfg.Proxy != nil {
		addrs, err = route.ParseAddresses(n.cfg.Proxy.NameServers...)
	}
	servers := route.NewNameServers(addrs, conns, 3*time.Second)
	return func(ctx context.Context) (listener.View, error) {
		if ofBroker := n.local.nameServers(); len(ofBroker) > 0 {
			servers.SetAddresses(ofBroker)
		}
		return listener.FetchView(ctx, servers)
	}, err
}

// guests returns the broker of this process that has an address, or nil.
func (l *localBrokers) guests(addr string) listener.Broker {
	for _, s := range l.all() {
		if own := &s.Config().Identity; addr == hostPort(own.IP, own.Port) {
			return s.Guests()
		}
	}
	return nil
}
