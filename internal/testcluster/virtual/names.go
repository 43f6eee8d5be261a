// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package virtual

import (
	"context"
	"net"
	"net/netip"
	"time"

	"github.com/goddard-mq/goddard/internal/sleep"
)

// SetName sets the IP address that DNS has for a host name.
func (n *Network) SetName(name, ip string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.names[name] = netip.MustParseAddr(ip)
}

// SetLookupTime sets how long DNS takes to answer.
func (n *Network) SetLookupTime(d time.Duration) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.lookupTime = d
}

// Lookup returns the addresses of a host name, see resolve.Cache.Lookup.
func (s *Process) Lookup(ctx context.Context, name string) ([]netip.Addr, error) {
	return s.resolver.Lookup(ctx, name)
}

func (s *Process) askDNS(ctx context.Context, name string) ([]netip.Addr, error) {
	s.mu.Lock()
	ip, takes := s.names[name], s.lookupTime
	s.mu.Unlock()
	if !sleep.For(ctx, takes) {
		return nil, ctx.Err()
	}
	if !ip.IsValid() {
		return nil, &net.DNSError{Err: "no such host", Name: name, IsNotFound: true}
	}
	return []netip.Addr{ip}, nil
}
