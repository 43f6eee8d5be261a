// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package remoting

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"
)

// ProxyProtocolKey is the name of the setting that lists the load balancers whose PROXY headers are accepted.
const ProxyProtocolKey = "proxyProtocolTrustedAddresses"

// ParseAddresses parses a list of IP addresses and CIDR ranges, such as "10.0.0.7" and "10.1.0.0/16".
func ParseAddresses(list []string) ([]netip.Prefix, error) {
	var prefixes []netip.Prefix
	for _, text := range list {
		prefix, err := netip.ParsePrefix(text)
		if ip, ipErr := netip.ParseAddr(text); ipErr == nil && ip.Zone() == "" {
			prefix, err = netip.PrefixFrom(ip, ip.BitLen()), nil
		}
		if err != nil || prefix.Addr().Is4In6() {
			return nil, fmt.Errorf("%q is neither an IP address nor a range such as 10.1.0.0/16", text)
		}
		prefixes = append(prefixes, prefix)
	}
	return prefixes, nil
}

// untrustedProxyError is returned for a PROXY header from an address that is not in Config.ProxyProtocolFrom.
type untrustedProxyError struct {
	source netip.AddrPort // the client address in the header, if it has one
}

func (e *untrustedProxyError) Error() string {
	return "PROXY header from an address that is not listed in " + ProxyProtocolKey
}

// acceptProxy applies the PROXY header at the start of the connection. The header replaces the address that all checks and
// tables see, so it is accepted only from configured load balancers. It is accepted only once, because what follows it was
// written by the balancer's client.
func (c *Conn) acceptProxy(h proxyHeader) error {
	if c.proxied {
		return badFrame("a second PROXY header")
	}
	ip := c.RemoteAddrPort().Addr()
	if !slices.ContainsFunc(c.cfg.ProxyProtocolFrom, func(p netip.Prefix) bool { return p.Contains(ip.WithZone("")) }) {
		return &untrustedProxyError{h.source}
	}
	c.proxied = true
	if h.source.IsValid() {
		c.setRemote(h.source, "")
	}
	return nil
}

// proxyHeader is the header with which a load balancer sends the address of its client (PROXY protocol, versions 1 and 2).
type proxyHeader struct {
	size   int            // bytes; 0: the header is not complete
	source netip.AddrPort // invalid: the connection is the balancer's own
}

const (
	proxyV1Start = "PROXY "
	proxyV1Max   = 107 // with CR LF
	proxyV2Start = "\r\n\r\n\x00\r\nQUIT\n"
	proxyV2Fixed = 16
)

var errBadProxy = badFrame("malformed PROXY header")

func parseProxy(b []byte) (proxyHeader, error) {
	for _, start := range []string{proxyV1Start, proxyV2Start} {
		n := min(len(b), len(start))
		if string(b[:n]) != start[:n] {
			continue
		}
		switch {
		case n < len(start):
			return proxyHeader{}, nil
		case start == proxyV1Start:
			return parseProxyV1(b)
		default:
			return parseProxyV2(b)
		}
	}
	return proxyHeader{}, badFrame("received " + describe(b) + ", which is not RocketMQ's protocol")
}

// parseProxyV1 parses a line such as: PROXY TCP4 192.0.2.1 192.0.2.2 4711 10911.
func parseProxyV1(b []byte) (proxyHeader, error) {
	end := bytes.Index(b[:min(len(b), proxyV1Max)], []byte("\r\n"))
	if end < 0 {
		if len(b) >= proxyV1Max {
			return proxyHeader{}, errBadProxy
		}
		return proxyHeader{}, nil
	}
	h := proxyHeader{size: end + 2}
	words := strings.Split(string(b[:end]), " ")
	if words[1] == "UNKNOWN" {
		return h, nil
	}
	if len(words) != 6 || words[1] != "TCP4" && words[1] != "TCP6" {
		return proxyHeader{}, errBadProxy
	}
	ip, err := netip.ParseAddr(words[2])
	port, err2 := strconv.ParseUint(words[4], 10, 16)
	if err != nil || err2 != nil {
		return proxyHeader{}, errBadProxy
	}
	h.source = netip.AddrPortFrom(ip.Unmap(), uint16(port))
	return h, nil
}

// parseProxyV2 parses the binary form:
//
//	signature 12, version and command 1, family 1, length 2, addresses and more
func parseProxyV2(b []byte) (proxyHeader, error) {
	if len(b) < proxyV2Fixed {
		return proxyHeader{}, nil
	}
	h := proxyHeader{size: proxyV2Fixed + int(binary.BigEndian.Uint16(b[14:]))}
	if b[12]>>4 != 2 || b[12]&15 > 1 {
		return proxyHeader{}, errBadProxy
	}
	if len(b) < h.size {
		return proxyHeader{}, nil
	}
	if b[12]&15 == 0 { // LOCAL: a health check of the balancer's own
		return h, nil
	}
	addr := b[proxyV2Fixed:h.size]
	ipBytes := map[byte]int{1: 4, 2: 16}[b[13]>>4]
	if ipBytes == 0 {
		return h, nil
	}
	if len(addr) < 2*ipBytes+4 {
		return proxyHeader{}, errBadProxy
	}
	ip, _ := netip.AddrFromSlice(addr[:ipBytes])
	h.source = netip.AddrPortFrom(ip.Unmap(), binary.BigEndian.Uint16(addr[2*ipBytes:]))
	return h, nil
}
