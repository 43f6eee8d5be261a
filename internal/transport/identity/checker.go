// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package identity

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/goddard-mq/goddard/internal/observe/faultlog"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
)

const (
	probeTimeout = time.Second // see CheckHost
	// The name of an unconfirmed connection is looked up at watchInterval for watchTime, which is longer than usual DNS caches keep an address.
	watchInterval = 4 * time.Second
	watchTime     = 10 * time.Minute
)

// ErrWrongServer is wrapped by the error for a refused connection.
var ErrWrongServer = errors.New("another server has answered")

// Member is a port at which a server of the cluster accepts requests.
type Member struct {
	ID   string // of the server
	Addr string // HOST:PORT
}

// Checker checks the connections of one server. Its methods may be called concurrently. A nil *Checker accepts all connections.
type Checker struct {
	Members func() []Member // as this server knows them at present
	Lookup  func(ctx context.Context, host string) ([]netip.Addr, error)
	Logger  *slog.Logger
	Sign    func(*remoting.Command) *remoting.Command // see remoting.Config; may be nil

	refused faultlog.Fault
	watched watched
}

// HasName reports whether HOST:PORT has a host name that can lead to different machines.
func HasName(addr string) bool {
	host := hostOf(addr)
	_, notIP := netip.ParseAddr(host)
	return notIP != nil && host != "" && host != "localhost"
}

func hostOf(addr string) string {
	host, _, _ := net.SplitHostPort(addr)
	return host
}

// Check checks a new connection to a port that accepts requests. It closes the connection if it returns an error.
//
// Check accepts every connection to an IP address. If that address leads to the wrong server, closing the connection
// would not help, because the next attempt would reach the same server. Two mechanisms outside this package handle that
// case:
//   - A request names the cluster, controller or broker group that it is meant for, so a wrong receiver can refuse it.
//   - The controllers find the new addresses of servers that have moved.
func (c *Checker) Check(ctx context.Context, conn net.Conn, addr string) error {
	if c == nil || !HasName(addr) {
		return nil
	}
	confirmed, err := c.identify(ctx, conn, addr)
	return c.conclude(conn, addr, confirmed, err)
}

// CheckHost is Check for a port with another protocol. It uses dial to ask another port at the IP address that conn has reached.
func (c *Checker) CheckHost(ctx context.Context, conn net.Conn, addr string, dial func(context.Context, string) (net.Conn, error)) error {
	if c == nil || !HasName(addr) {
		return nil
	}
	members := c.Members()
	i := slices.IndexFunc(members, func(m Member) bool { return hostOf(m.Addr) == hostOf(addr) })
	if i < 0 {
		return c.conclude(conn, addr, false, nil)
	}
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	_, port, _ := net.SplitHostPort(members[i].Addr)
	confirmed := false
	probe, err := dial(ctx, net.JoinHostPort(hostOf(conn.RemoteAddr().String()), port))
	if err == nil {
		confirmed, err = c.identify(ctx, probe, members[i].Addr)
		_ = probe.Close()
	}
	if !errors.Is(err, ErrWrongServer) {
		err = nil // the other port may belong to another process, which is down
	}
	return c.conclude(conn, addr, confirmed, err)
}

// identify asks the server behind a connection for its id, if addr belongs to a member.
func (c *Checker) identify(ctx context.Context, conn net.Conn, addr string) (confirmed bool, err error) {
	members := c.Members()
	if !slices.ContainsFunc(members, func(m Member) bool { return m.Addr == addr }) {
		// This server does not know which id to expect. Only servers that run a controller have the list of ids.
		return false, nil
	}
	resp, err := c.ask(ctx, conn)
	if err != nil {
		return false, fmt.Errorf("ask which server has answered: %w", err)
	}
	id, untold := Decode(resp)
	switch {
	case untold == nil && slices.Contains(members, Member{id.ID, addr}):
		return true, nil
	case untold != nil, id.Joining && id.Hosts == "", slices.Contains(strings.Split(id.Hosts, ";"), hostOf(addr)):
		// The other server may still be the right one, so the connection stays unconfirmed. These are the cases:
		//   - It reports no id, for example because it runs RocketMQ.
		//   - It is still looking for a cluster, and does not know its host name yet.
		//   - It has a different id but the expected host name. It may have replaced the expected server.
		return false, nil
	}
	c.refused.Failed(c.Logger, slog.LevelWarn, "a host name leads to the wrong server, retrying: DNS may still have an old address",
		"addr", addr, "reached", conn.RemoteAddr().String(), "its_hosts", fmt.Sprintf("%.300s", id.Hosts))
	return false, fmt.Errorf("%w at %s: DNS may still have an old address of %s", ErrWrongServer, conn.RemoteAddr(), hostOf(addr))
}

func (c *Checker) conclude(conn net.Conn, addr string, confirmed bool, err error) error {
	if err != nil {
		_ = conn.Close()
	} else if !confirmed {
		c.watched.add(hostOf(addr), conn)
	}
	return err
}
