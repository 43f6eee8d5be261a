// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package auth

import (
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"
)

// addresses is a set of IP addresses.
type addresses []addressPattern

// addressPattern is a network, or has a range for each part of an address: 4 bytes, or 8 groups of 16 bits.
type addressPattern struct {
	all     bool
	network netip.Prefix
	parts   [][2]uint16
}

func (set addresses) has(addr netip.Addr) bool {
	addr = addr.Unmap().WithZone("")
	for i := range set {
		if set[i].matches(addr) {
			return true
		}
	}
	return false
}

func (p *addressPattern) matches(addr netip.Addr) bool {
	switch {
	case p.all:
		return true
	case p.parts == nil:
		return p.network.Contains(addr)
	case !addr.IsValid() || addr.Is4() != (len(p.parts) == 4):
		return false
	}
	b := addr.As16()
	for i, r := range p.parts {
		var part uint16
		if addr.Is4() {
			part = uint16(b[12+i])
		} else {
			part = uint16(b[2*i])<<8 | uint16(b[2*i+1])
		}
		if part < r[0] || part > r[1] {
			return false
		}
	}
	return true
}

// parseAddresses parses the forms of both kinds of RocketMQ's access control: 10.0.0.1, 10.0.0.0/8, 10.0.*.*, 10.0.3-7.*, 10.0.0.{4,5},
// their IPv6 forms, * for all, and lists of these with commas. An empty text has no address.
func parseAddresses(texts ...string) (addresses, error) {
	var set addresses
	for _, text := range texts {
		for _, one := range expandList(text) {
			p, ok := parsePattern(one)
			if !ok {
				return nil, fmt.Errorf("invalid address %.80q: want for example 10.0.0.1, 10.0.0.0/8, 10.0.*.*, 10.0.0.10-20 or 10.0.0.{4,5}", text)
			}
			set = append(set, p)
		}
	}
	return set, nil
}

// expandList splits a text at commas. What precedes a list in braces is repeated for each of its elements.
func expandList(text string) []string {
	var list []string
	for text != "" {
		end := strings.IndexAny(text, ",{")
		if end < 0 {
			end = len(text)
		}
		first, rest := strings.TrimSpace(text[:end]), text[end:]
		if !strings.HasPrefix(rest, "{") {
			list, text = append(list, first), strings.TrimPrefix(rest, ",")
			continue
		}
		inner, after, closed := strings.Cut(rest[1:], "}")
		if after = strings.TrimSpace(after); !closed || after != "" && after[0] != ',' {
			return []string{text} // invalid
		}
		for last := range strings.SplitSeq(inner, ",") {
			list = append(list, first+strings.TrimSpace(last))
		}
		text = after
	}
	return slices.DeleteFunc(list, func(s string) bool { return s == "" })
}

func parsePattern(text string) (p addressPattern, ok bool) {
	if text == "*" || text == "*.*.*.*" || text == "*:*:*:*:*:*:*:*" {
		return addressPattern{all: true}, true
	}
	if addr, err := netip.ParseAddr(text); err == nil {
		addr = addr.Unmap().WithZone("")
		return addressPattern{network: netip.PrefixFrom(addr, addr.BitLen())}, true
	}
	if network, err := netip.ParsePrefix(text); err == nil {
		if addr := network.Addr(); addr.Is4In6() && network.Bits() >= 96 {
			network = netip.PrefixFrom(addr.Unmap(), network.Bits()-96)
		}
		return addressPattern{network: network.Masked()}, true
	}
	parts, count, base, bits := strings.Split(text, "."), 4, 10, 8
	if strings.Contains(text, ":") {
		parts, count, base, bits = groupsOf(text), 8, 16, 16
	}
	for len(parts) > 0 && len(parts) < count && parts[len(parts)-1] == "*" { // 10.1.* is 10.1.*.*
		parts = append(parts, "*")
	}
	if len(parts) != count {
		return p, false
	}
	for _, part := range parts {
		if part == "*" {
			p.parts = append(p.parts, [2]uint16{0, uint16(1<<bits - 1)})
			continue
		}
		from, to, isRange := strings.Cut(part, "-")
		if !isRange {
			to = from
		}
		low, lowErr := strconv.ParseUint(from, base, bits)
		high, highErr := strconv.ParseUint(to, base, bits)
		if lowErr != nil || highErr != nil || low > high {
			return p, false
		}
		p.parts = append(p.parts, [2]uint16{uint16(low), uint16(high)})
	}
	return p, true
}

// groupsOf splits an IPv6 pattern into its groups, with zeros for "::".
func groupsOf(text string) []string {
	split := func(s string) []string {
		if s == "" {
			return nil
		}
		return strings.Split(s, ":")
	}
	before, after, short := strings.Cut(text, "::")
	head, tail := split(before), split(after)
	for short && len(head)+len(tail) < 8 {
		head = append(head, "0")
	}
	return append(head, tail...)
}
