// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package client

import (
	"context"
	"net"
	"slices"
	"time"

	"github.com/goddard-mq/goddard/internal/routing/route"
)

// SetNameServers replaces the addresses of the name servers. For their format, see [NameServers]. Running requests
// are not affected. If SetNameServers returns an error, the old addresses stay in use.
func (p *Producer) SetNameServers(addrs ...string) error { return p.s.setNameServers(addrs) }

// SetNameServers replaces the addresses of the name servers. For their format, see [NameServers]. Running requests
// are not affected. If SetNameServers returns an error, the old addresses stay in use.
func (c *Consumer) SetNameServers(addrs ...string) error { return c.s.setNameServers(addrs) }

// SetNameServers replaces the addresses of the name servers. For their format, see [NameServers]. Running requests
// are not affected. If SetNameServers returns an error, the old addresses stay in use.
func (r *Reader) SetNameServers(addrs ...string) error { return r.s.setNameServers(addrs) }

func (s *session) setNameServers(addrs []string) error {
	parsed, err := route.ParseAddresses(addrs...)
	if err != nil {
		return invalid("set name servers", err)
	}
	s.names.Replace(parsed)
	return nil
}

// followDNS periodically resolves the host names of connected servers again, so that requests use a new connection when
// a server's IP address has changed. It runs until the client is closed.
func (s *session) followDNS() {
	tick := time.NewTicker(s.cfg.routeRefresh)
	defer tick.Stop()
	for {
		select {
		case <-s.ctx.Done():
			return
		case <-tick.C:
			s.checkHosts()
		}
	}
}

// checkHosts detects servers whose IP address has changed, by resolving the host name of each connection again. If the
// name no longer resolves to the IP address that the connection uses, later requests get a new connection.
func (s *session) checkHosts() {
	for addr, conn := range s.conns.All() {
		host, _, err := net.SplitHostPort(addr)
		remote := conn.RemoteAddrPort().Addr()
		if err != nil || net.ParseIP(host) != nil || !remote.IsValid() {
			continue
		}
		ctx, cancel := context.WithTimeout(s.ctx, s.cfg.callTimeout)
		ips, err := s.cfg.lookup(ctx, host)
		cancel()
		if err == nil && !slices.Contains(ips, remote.String()) {
			s.cfg.logger.Info("address of a server has changed, using a new connection", "addr", addr, "old", remote, "new", ips)
			s.conns.Retire(addr, conn)
		}
	}
}
