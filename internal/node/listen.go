// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"strconv"
	"strings"
	"syscall"

	"github.com/goddard-mq/goddard/internal/broker"
	"github.com/goddard-mq/goddard/internal/environ"
	"github.com/goddard-mq/goddard/internal/listener"
)

// ListenError is returned if a port cannot be opened.
type ListenError struct {
	Role string // the part that needs the port, such as RoleBroker
	Addr string
	Err  error
}

func (e *ListenError) Error() string {
	why := e.Err
	if number, ok := errors.AsType[syscall.Errno](e.Err); ok {
		why = number
	}
	return fmt.Sprintf("the %s cannot listen on %s: %v", e.Role, e.Addr, why)
}

// Unwrap returns the cause.
func (e *ListenError) Unwrap() error { return e.Err }

// ListenErrors lists all ports that a node could not open.
type ListenErrors []*ListenError

func (e ListenErrors) Error() string {
	texts := make([]string, len(e))
	for i, fault := range e {
		texts[i] = fault.Error()
	}
	return strings.Join(texts, "; ")
}

// Unwrap returns the error of each port.
func (e ListenErrors) Unwrap() []error {
	faults := make([]error, len(e))
	for i, fault := range e {
		faults[i] = fault
	}
	return faults
}

// ports holds the open ports of a node. All of them are opened before any role starts, so that a port in use stops the
// start before anything on disk is changed.
type ports struct {
	nameServer net.Listener
	controller net.Listener
	http       net.Listener
	grpc       net.Listener
	kafka      net.Listener
	broker     brokerPorts
	listeners  []*listener.Listener

	grpcFault      error        // why the optional port for gRPC could not be opened, or nil
	listenerFaults ListenErrors // why optional listeners could not be opened
}

// brokerPorts holds the open ports of one broker.
type brokerPorts struct {
	main   net.Listener
	fast   net.Listener // for old clients (RocketMQ: VIP channel); nil if the port is in use
	slaves net.Listener // the replication port; nil only while it is not open

	slavesFault error // why the replication port is not the one after the main port, or nil
}

// openPorts opens all ports, and stores their addresses in cfg. If a required port cannot be opened, openPorts closes
// the others and returns a ListenErrors.
func openPorts(ctx context.Context, cfg *Config) (*ports, error) {
	p := &ports{}
	env := cfg.Env
	var faults ListenErrors
	opened := func(err error) bool {
		if fault, ok := errors.AsType[*ListenError](err); ok {
			faults = append(faults, fault)
		}
		return err == nil
	}
	var err error
	if c := cfg.NameServer; c != nil {
		p.nameServer, err = listen(ctx, env, RoleNameServer, hostPort(c.Listen.Bind, c.Listen.Port))
		if opened(err) {
			c.Listen.Bind = bound(c.Listen.Bind, p.nameServer)
			c.Listen.Port = portOf(p.nameServer)
		}
	}
	if c := cfg.Cluster; c != nil && c.Listen != "" {
		p.controller, err = listen(ctx, env, RoleController, c.Listen)
		opened(err)
	}
	if c := cfg.Broker; c != nil {
		p.broker, err = openBrokerPorts(ctx, env, c)
		opened(err)
	}
	if c := cfg.Kafka; c != nil {
		p.kafka, err = listen(ctx, env, RoleKafka, c.Listen)
		opened(err)
	}
	faults = append(faults, p.openListeners(ctx, cfg, false)...)
	if cfg.HTTP != "" {
		p.http, err = listen(ctx, env, RoleHTTP, cfg.HTTP)
		if !cfg.HTTPOptional || !errors.Is(err, syscall.EADDRINUSE) {
			opened(err)
		}
	}
	// The gRPC port comes late, because it may be optional, and another part may be configured to use its number.
	if c := cfg.Proxy; c != nil {
		host, _, _ := net.SplitHostPort(c.Listen)
		p.grpc, err = listen(ctx, env, RoleProxy, c.Listen)
		if err != nil && c.Optional {
			p.grpcFault = err
		} else if opened(err) {
			c.Listen = hostPort(bound(host, p.grpc), portOf(p.grpc))
		}
	}
	p.listenerFaults = p.openListeners(ctx, cfg, true)
	if len(faults) > 0 {
		p.close()
		return nil, faults
	}
	return p, nil
}

// openBrokerPorts opens the ports of a broker, and stores their numbers in cfg. After an error, no port is open.
func openBrokerPorts(ctx context.Context, env environ.Env, cfg *broker.Config) (p brokerPorts, err error) {
	c := &cfg.Identity
	if p.main, p.fast, err = listenTwice(ctx, env, c.Bind, c.Port); err != nil {
		return brokerPorts{}, err
	}
	c.Bind = bound(c.Bind, p.main)
	if err := p.listenForSlaves(ctx, env, cfg); err != nil {
		p.close()
		return brokerPorts{}, err
	}
	c.Port = portOf(p.main)
	c.HAPort = portOf(p.slaves)
	return p, nil
}

// fastBelow is the distance between a broker's main port and its fast port (RocketMQ: VIP channel). It cannot change,
// because clients compute the fast port themselves.
const fastBelow = 2

// listenTwice opens the broker's main port and the fast port below it. If the fast port is in use, fast is nil and
// there is no error, because only clients older than 4.5 need it. If port is 0, listenTwice looks for a pair of free
// ports.
func listenTwice(ctx context.Context, env environ.Env, host string, port int32) (main, fast net.Listener, err error) {
	tries := 1
	if port == 0 {
		tries = 20
	}
	for range tries {
		if main != nil {
			_ = main.Close() // the fast port for the previous attempt was in use
		}
		if main, err = listen(ctx, env, RoleBroker, hostPort(host, port)); err != nil {
			return nil, nil, err
		}
		fast, err = listen(ctx, env, RoleBroker, hostPort(host, portOf(main)-fastBelow))
		if err == nil {
			return main, fast, nil
		}
	}
	return main, nil, nil
}

// listenForSlaves opens the port to which slaves connect. If haListenPort is not set, it tries the main port plus 1. A
// slave opens the port too, because it may become the master.
func (p *brokerPorts) listenForSlaves(ctx context.Context, env environ.Env, cfg *broker.Config) (err error) {
	c := &cfg.Identity
	host := cmp.Or(c.HABind, c.Bind)
	p.slaves, err = listen(ctx, env, RoleBroker, hostPort(host, cmp.Or(c.HAPort, portOf(p.main)+1)))
	if err == nil || c.HAPort != 0 {
		return err
	}
	if c.Port != 0 { // with a random main port, nobody expects a particular replication port
		p.slavesFault = err
	}
	// A port that the operator has not chosen must not make the start fail, so take any free port. That works because
	// slaves learn the number from the name server.
	p.slaves, err = listen(ctx, env, RoleBroker, hostPort(host, 0))
	return err
}

func listen(ctx context.Context, env environ.Env, role, addr string) (net.Listener, error) {
	l, err := env.Listen(ctx, addr)
	if err != nil {
		return nil, &ListenError{Role: role, Addr: addr, Err: err}
	}
	return l, nil
}

// close closes all ports that are still open. It may be called more than once.
func (p *ports) close() {
	p.broker.close()
	for _, l := range p.listeners {
		l.Close()
	}
	closeAll(p.nameServer, p.controller, p.http, p.grpc, p.kafka)
}

func (p *brokerPorts) close() { closeAll(p.main, p.fast, p.slaves) }

func closeAll(listeners ...net.Listener) {
	for _, l := range listeners {
		if l != nil {
			_ = l.Close()
		}
	}
}

func portOf(l net.Listener) int32 {
	return int32(l.Addr().(*net.TCPAddr).Port)
}

// bound returns host if it is an IP address. For a host name, it returns the IP address on which l listens.
func bound(host string, l net.Listener) string {
	if _, err := netip.ParseAddr(host); err == nil {
		return host
	}
	return l.Addr().(*net.TCPAddr).AddrPort().Addr().Unmap().String()
}

func hostPort(host string, port int32) string {
	return net.JoinHostPort(host, strconv.Itoa(int(port)))
}

// reachable returns the address at which this process can connect to its own port, which is bound to host.
func reachable(host string, port int32) string {
	if _, err := netip.ParseAddr(host); err != nil || isUnspecified(host) {
		host = "127.0.0.1" // a socket that is bound to :: accepts IPv4 connections too
	}
	return hostPort(host, port)
}

// isUnspecified reports whether a host means all addresses of this machine.
func isUnspecified(host string) bool {
	ip, err := netip.ParseAddr(host)
	return err == nil && ip.IsUnspecified()
}
