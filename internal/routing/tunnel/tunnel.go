// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package tunnel lets a tool reach every server of a cluster through a listener, which is the single port that
// relays the traffic of clients to the masters.
//
// In the routes that a listener returns, all brokers have the address of the listener. A tool has to distinguish
// masters, replicas and controllers, so it asks for the servers' own addresses instead. To connect to such an
// address, the tool connects to the listener and sends the request OPEN_TUNNEL. If the cluster has no listener, the
// tool connects to the servers directly.
package tunnel

import (
	"cmp"
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"slices"
	"sync"
	"syscall"

	"github.com/goddard-mq/goddard/internal/transport/confidential"
	"github.com/goddard-mq/goddard/internal/transport/identity"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// DialFunc connects to a server.
type DialFunc = func(ctx context.Context, addr string) (net.Conn, error)

// Client is a remoting.Client that connects through tunnels once it finds that its name server addresses belong to
// listeners. It is safe for concurrent use.
type Client struct {
	*remoting.Client
	dial         DialFunc
	isNameServer func(addr string) bool

	mu sync.Mutex
	// listeners holds the addresses of the known listeners, starting with the listener that has answered last. The
	// slice is replaced as a whole, and never modified.
	listeners []string
}

// NewClient is like remoting.NewClient. isNameServer reports whether an address is one of the name server addresses
// that the user has given. The client always connects to such an address directly.
func NewClient(dial DialFunc, cfg remoting.Config, isNameServer func(addr string) bool) *Client {
	if dial == nil {
		dial = func(ctx context.Context, addr string) (net.Conn, error) {
			if cfg.TLS != nil {
				return (&tls.Dialer{Config: cfg.TLS}).DialContext(ctx, "tcp", addr)
			}
			conn, err := new(net.Dialer).DialContext(ctx, "tcp", addr)
			if err != nil {
				return nil, err
			}
			return confidential.Protect(ctx, conn)
		}
	}
	c := &Client{dial: dial, isNameServer: isNameServer}
	c.Client = remoting.NewClient(nil, c.Dial, cfg)
	return c
}

// Call sends a request and waits for the response. If the response contains routes or a list of brokers, it has the
// servers' own addresses, not the address of the listener.
func (c *Client) Call(ctx context.Context, addr string, req *remoting.Command) (*remoting.Command, error) {
	hasAddresses := req.Code == protocol.GetRouteInfoByTopic ||
		req.Code == protocol.GetBrokerClusterInfo ||
		req.Code == protocol.GetSystemTopicListFromNS
	for known := c.IsListener(addr); ; known = true {
		own := *req
		if known && hasAddresses {
			// Setting a flag does not invalidate the signature of the request.
			own.Flag |= protocol.FlagInnerAddresses
		}
		resp, err := c.Client.Call(ctx, addr, &own)
		if err != nil {
			return nil, err
		}
		_, isListener := resp.Fields.Get(protocol.ListenerField)
		if isListener {
			c.add(addr)
		} else if hasAddresses && resp.Code == protocol.Success && c.isNameServer(addr) {
			// This name server is not a listener, so the tool can reach the servers' own network and needs no
			// tunnels.
			c.forget()
		}
		if known || !isListener || !hasAddresses {
			return resp, nil
		}
	}
}

// IsListener reports whether a response has shown that addr is a listener.
func (c *Client) IsListener(addr string) bool { return slices.Contains(c.known(), addr) }

func (c *Client) known() []string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.listeners
}

func (c *Client) add(addr string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	others := slices.DeleteFunc(slices.Clone(c.listeners), func(other string) bool { return other == addr })
	c.listeners = append([]string{addr}, others...)
}

func (c *Client) forget() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.listeners = nil
}

// Dial connects to a server. It connects through a listener if Call has found a listener whose cluster contains the
// server. Otherwise it connects directly. Dial also works after Close.
func (c *Client) Dial(ctx context.Context, addr string) (net.Conn, error) {
	listeners := c.known()
	if len(listeners) == 0 || slices.Contains(listeners, addr) || c.isNameServer(addr) {
		return c.dial(ctx, addr)
	}
	var failure error
	for _, listener := range listeners {
		conn, resp, err := c.open(ctx, listener, addr)
		switch {
		case err != nil:
			// Do not wrap err. If the listener refuses the connection, callers must not conclude that the server
			// has refused it.
			failure = cmp.Or(failure, fmt.Errorf("through the listener at %s: %v", listener, err))
		case resp.Code == protocol.Success:
			return conn, nil
		case resp.Fields.Text(protocol.TunnelRefusedField) != "":
			return nil, fmt.Errorf("from the listener at %s: %w", listener, syscall.ECONNREFUSED)
		case resp.Code != protocol.QueryNotFound:
			return nil, fmt.Errorf("from the listener at %s: %s", listener, resp.Remark)
		}
	}
	if failure != nil {
		return nil, failure
	}
	// No listener knows the server, so it belongs to another site.
	return c.dial(ctx, addr)
}

// open connects to a listener and sends OPEN_TUNNEL for addr. The returned connection is open only if the response
// code is SUCCESS.
func (c *Client) open(ctx context.Context, listener, addr string) (net.Conn, *remoting.Command, error) {
	conn, err := c.dial(ctx, listener)
	if err != nil {
		return nil, nil, err
	}
	resp, err := identity.CallFirst(ctx, conn, &remoting.Command{
		Code:     protocol.OpenTunnel,
		Language: remoting.LanguageGo,
		Version:  protocol.CurrentVersion,
		Header:   header.Of(&protocol.OpenTunnelHeader{Addr: addr}),
	})
	if err != nil || resp.Code != protocol.Success {
		_ = conn.Close()
	}
	return conn, resp, err
}
