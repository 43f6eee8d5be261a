// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package admission

import (
	"errors"
	"net"
	"net/netip"
	"slices"
)

// TrustKey is the name of the setting that lists the load balancers whose PROXY headers are accepted.
const TrustKey = "proxyProtocolTrustedAddresses"

// UntrustedError is returned for a PROXY header from an address that is not a trusted load balancer.
type UntrustedError struct {
	Client netip.AddrPort // the address in the header; invalid if the header has none
}

func (e *UntrustedError) Error() string {
	return "PROXY header from an address that is not listed in " + TrustKey
}

// IsRefusal reports whether err means that a PROXY header was refused.
func IsRefusal(err error) bool {
	_, untrusted := errors.AsType[*UntrustedError](err)
	return untrusted || errors.Is(err, ErrMalformed)
}

// Peer is the other end of an accepted connection.
type Peer struct {
	// Addr starts as the remote address of the socket. A PROXY header replaces it with the address of the client.
	Addr netip.AddrPort

	proxied bool // a PROXY header was accepted
}

// AddrPortOf returns a TCP address as a value, with IPv4 addresses in their short form. The result is invalid for
// other kinds of addresses.
func AddrPortOf(addr net.Addr) netip.AddrPort {
	tcp, ok := addr.(*net.TCPAddr)
	if !ok {
		return netip.AddrPort{}
	}
	full := tcp.AddrPort()
	return netip.AddrPortFrom(full.Addr().Unmap(), full.Port())
}

// IsIn reports whether the address of the peer is in one of the ranges.
func (p *Peer) IsIn(ranges []netip.Prefix) bool {
	ip := p.Addr.Addr().WithZone("")
	return slices.ContainsFunc(ranges, func(r netip.Prefix) bool { return r.Contains(ip) })
}

// SkipHeader examines the first bytes of a connection, and applies a PROXY header if they begin with one. The caller
// must discard the first skipped bytes of b. If done is true, the remaining bytes are the start of the client's
// protocol. Otherwise the caller must call SkipHeader again when more bytes have arrived.
//
// A header replaces the address that rights, quotas and the audit log use, so it is accepted only from a trusted
// load balancer. A second header is refused, because the client has written everything after the first header.
func (p *Peer) SkipHeader(b []byte, trusted []netip.Prefix) (skipped int, done bool, err error) {
	for {
		rest := b[skipped:]
		if !mayBeHeader(rest) {
			return skipped, true, nil
		}
		h, err := parseHeader(rest)
		switch {
		case err != nil || h.size == 0:
			return skipped, false, err
		case p.proxied:
			return skipped, false, errSecondHeader
		case !p.IsIn(trusted):
			return skipped, false, &UntrustedError{Client: h.source}
		}
		p.proxied = true
		if h.source.IsValid() {
			p.Addr = h.source
		}
		skipped += h.size
	}
}
