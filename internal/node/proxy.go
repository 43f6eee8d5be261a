// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package node

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"sync/atomic"

	"github.com/goddard-mq/goddard/internal/config"
	"github.com/goddard-mq/goddard/internal/config/fault"
	"github.com/goddard-mq/goddard/internal/node/metrics"
	"github.com/goddard-mq/goddard/internal/observe/faultlog"
	"github.com/goddard-mq/goddard/internal/proxy"
	"github.com/goddard-mq/goddard/internal/routing/route"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
)

// ProxyConfig is the configuration of the gRPC endpoint.
type ProxyConfig struct {
	Listen string // HOST:PORT
	// Optional lets the node start if the port cannot be opened. Command lines from before the endpoint may use it for something else.
	Optional          bool
	CertFile, KeyFile string // "": a certificate is generated
	KeyPassword       string
	NameServers       []string       // of the cluster, if this process has no broker
	ProxyProtocol     []string       // load balancers that may send PROXY headers, if this process has no broker
	Checks            *proxy.Checks  // nil: the defaults
	Timings           *proxy.Timings // nil: the defaults
}

// ProxySettings are the settings from which a ProxyConfig is made. They have the keys of RocketMQ's proxy.
type ProxySettings struct {
	Port          int32    `rmq:"grpcServerPort,min=0,max=65535,fixed"`
	TestMode      bool     `rmq:"tlsTestModeEnable,fixed"`
	CertFile      string   `rmq:"tlsCertPath,fixed"`
	KeyFile       string   `rmq:"tlsKeyPath,fixed"`
	KeyPassword   string   `rmq:"tlsKeyPassword,fixed"`
	ProxyProtocol []string `rmq:"proxyProtocolTrustedAddresses,fixed"`
	Checks        proxy.Checks
	Timings       proxy.Timings
}

// DefaultProxySettings returns the default settings of the gRPC endpoint.
func DefaultProxySettings() *ProxySettings {
	c := proxy.DefaultConfig()
	return &ProxySettings{Port: 8081, TestMode: true, Checks: c.Checks, Timings: c.Timings}
}

// Validate returns an error if the list of load balancers is invalid.
func (s *ProxySettings) Validate() error {
	if _, err := remoting.ParseAddresses(s.ProxyProtocol); err != nil {
		return fault.Of(remoting.ProxyProtocolKey).Errorf("%s: %w", remoting.ProxyProtocolKey, err)
	}
	return nil
}

// Unused returns why settings have no effect, by key.
func (s *ProxySettings) Unused() map[string]string {
	if !s.TestMode {
		return nil
	}
	const why = "has no effect without tlsTestModeEnable=false, as in RocketMQ"
	return map[string]string{"tlsCertPath": why, "tlsKeyPath": why, "tlsKeyPassword": why}
}

// proxyRole is the gRPC endpoint as a role.
type proxyRole struct{ *proxy.Server }

func (proxyRole) ChangeSettings([]config.KV) error { return nil }
func (proxyRole) Leave()                           {}

// newProxy creates the gRPC endpoint. The name server passes connections to it.
func (n *node) newProxy() (err error) {
	c := n.cfg.Proxy
	if c == nil {
		return nil
	}
	cfg, deps := proxy.DefaultConfig(), proxy.Deps{Logger: n.log, Metrics: metrics.ForProxy(n.registry), TLS: n.tls, Dial: n.dialForGRPC, Guard: n.users.Guard()}
	deps.Quotas, deps.Now, deps.Memory = n.quotas, n.now, n.cfg.Memory
	deps.OwnNameServer = n.ownNameServer
	deps.StoreHost = n.ports.storeHostAt
	cfg.Balancers = n.cfg.balancers()
	if c.Checks != nil {
		cfg.Checks = *c.Checks
	}
	if c.Timings != nil {
		cfg.Timings = *c.Timings
	}
	if b := n.cfg.Broker; b != nil {
		cfg.MaxBodyBytes = b.Store.MaxMessageBytes
		deps.Local, deps.LocalLimits, deps.NameServers = n.local.master, n.local.limits, n.local.nameServers
		deps.LocalNamespaces = n.local.namespaces
		deps.Dial = func(ctx context.Context, addr string) (net.Conn, error) {
			return n.dialForGRPC(ctx, n.local.reach(addr))
		}
	} else if cfg.NameServers, err = route.ParseAddresses(c.NameServers...); err != nil {
		return err
	}
	deps.Dial = n.compression.Dialer(deps.Dial)
	if n.proxy, err = proxy.New(cfg, deps); err != nil {
		return fmt.Errorf("start the %s: %w", RoleProxy, err)
	}
	// This call of Shutdown runs after the brokers have stopped.
	n.stopFuncs = append(n.stopFuncs, func() error { return n.proxy.Shutdown(context.Background()) })
	return nil
}

// ownNameServer returns the address at which the cluster knows the name server of this process, or "".
func (n *node) ownNameServer() string {
	c := n.self.controller.Load()
	if c == nil {
		return ""
	}
	addr, _ := c.OwnAddr()
	return addr
}

// startProxy serves gRPC clients. It is stopped before the brokers, which answer its last requests.
func (n *node) startProxy(context.Context) error {
	if n.proxy == nil {
		return nil
	}
	if err := n.ports.grpcFault; err != nil {
		n.log.Warn("the port for gRPC is not available; clients of RocketMQ 5 can use that of the name server. --grpc-listen chooses another address", "err", err)
	}
	n.startEntrance(RoleProxy, proxyRole{n.proxy}, n.ports.grpc)
	n.health.set(RoleProxy)
	return nil
}

// adoptGRPC returns the function that serves gRPC clients on the port of the name server, or nil. That port may listen on more
// addresses than the endpoint, which must not become reachable from more networks.
func (n *node) adoptGRPC() func(net.Conn) {
	if n.proxy == nil {
		return nil
	}
	host, _, _ := net.SplitHostPort(n.cfg.Proxy.Listen)
	own, _ := netip.ParseAddr(host)
	var refused faultlog.Fault
	return func(conn net.Conn) {
		if local, ok := conn.LocalAddr().(*net.TCPAddr); ok && (own.IsUnspecified() || local.AddrPort().Addr().Unmap() == own.Unmap()) {
			n.proxy.Adopt(conn)
			return
		}
		refused.Failed(n.log, slog.LevelWarn, "a gRPC client has connected to the name server at an address that --grpc-listen does not include",
			"addr", conn.RemoteAddr().String(), "local", conn.LocalAddr().String(), "grpc", n.cfg.Proxy.Listen)
		_ = conn.Close()
	}
}

// grpcAddress returns where gRPC clients are served, or "".
func (n *node) grpcAddress() string {
	switch c := n.cfg.Proxy; {
	case n.ports.grpc != nil:
		return c.Listen
	case c != nil && n.cfg.NameServer != nil:
		host, _, _ := net.SplitHostPort(c.Listen)
		return hostPort(host, n.cfg.NameServer.Listen.Port)
	}
	return ""
}

// strayListener is the listener of the HTTP port. It logs the right address for gRPC clients: in RocketMQ, the proxy has port 8080, too.
type strayListener struct {
	net.Listener
	log   *slog.Logger
	grpc  string
	stray faultlog.Fault
}

func (l *strayListener) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	if tcp, ok := conn.(*net.TCPConn); ok {
		return &strayConn{TCPConn: tcp, listener: l}, nil
	}
	return conn, err
}

type strayConn struct {
	*net.TCPConn
	listener *strayListener
	read     atomic.Bool
}

func (c *strayConn) Read(b []byte) (int, error) {
	n, err := c.TCPConn.Read(b)
	if l := c.listener; !c.read.Swap(true) && remoting.LooksLikeGRPC(b[:n]) {
		l.stray.Failed(l.log, slog.LevelWarn, "a gRPC client has connected to the HTTP port; give clients of RocketMQ 5 the address "+l.grpc, "addr", c.RemoteAddr().String())
	}
	return n, err
}

// httpListener returns the listener for the HTTP server.
func (n *node) httpListener() net.Listener {
	if addr := n.grpcAddress(); addr != "" {
		return &strayListener{Listener: n.ports.http, log: n.log, grpc: addr}
	}
	return n.ports.http
}
