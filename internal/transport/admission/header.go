// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package admission

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"net/netip"
	"strconv"
	"strings"
)

// header is what a load balancer sends before the bytes of its client (PROXY protocol, versions 1 and 2).
type header struct {
	size   int            // length in bytes, or 0 if the header is not complete yet
	source netip.AddrPort // address of the client; invalid if the load balancer has connected on its own behalf
}

const (
	v1Start    = "PROXY "
	v1MaxBytes = 107 // including CR LF

	v2Start      = "\r\n\r\n\x00\r\nQUIT\n"
	v2FixedBytes = 16
)

// ErrMalformed is wrapped by the errors for PROXY headers that violate the protocol.
var ErrMalformed = errors.New("malformed PROXY header")

var errSecondHeader = fmt.Errorf("%w: the connection has a second one", ErrMalformed)

// mayBeHeader reports whether b begins like a PROXY header, or is too short to decide.
func mayBeHeader(b []byte) bool { return mayStartWith(b, v1Start) || mayStartWith(b, v2Start) }

func mayStartWith(b []byte, start string) bool {
	n := min(len(b), len(start))
	return string(b[:n]) == start[:n]
}

// parseHeader parses bytes for which mayBeHeader is true.
func parseHeader(b []byte) (header, error) {
	if mayStartWith(b, v1Start) {
		return parseV1(b)
	}
	return parseV2(b)
}

// parseV1 parses a line such as "PROXY TCP4 192.0.2.1 192.0.2.2 4711 10911".
func parseV1(b []byte) (header, error) {
	end := bytes.Index(b[:min(len(b), v1MaxBytes)], []byte("\r\n"))
	if end < 0 {
		if len(b) >= v1MaxBytes {
			return header{}, ErrMalformed
		}
		return header{}, nil
	}
	h := header{size: end + 2}
	words := strings.Split(string(b[:end]), " ")
	if words[1] == "UNKNOWN" {
		return h, nil
	}
	if len(words) != 6 || (words[1] != "TCP4" && words[1] != "TCP6") {
		return header{}, ErrMalformed
	}
	ip, ipErr := netip.ParseAddr(words[2])
	port, portErr := strconv.ParseUint(words[4], 10, 16)
	if ipErr != nil || portErr != nil {
		return header{}, ErrMalformed
	}
	h.source = netip.AddrPortFrom(ip.Unmap(), uint16(port))
	return h, nil
}

// Values in a header of version 2.
const (
	commandLocal = 0 // the load balancer has connected on its own behalf, usually for a health check
	commandProxy = 1

	familyIPv4 = 1
	familyIPv6 = 2
)

// parseV2 parses the binary form. The numbers are sizes in bytes:
//
//	signature 12 | version and command 1 | family and transport 1 | length of the rest 2 |
//	source IP | destination IP | source port 2 | destination port 2 | extensions
func parseV2(b []byte) (header, error) {
	if len(b) < v2FixedBytes {
		return header{}, nil
	}
	version, command := b[12]>>4, b[12]&15
	if version != 2 || command > commandProxy {
		return header{}, ErrMalformed
	}
	h := header{size: v2FixedBytes + int(binary.BigEndian.Uint16(b[14:]))}
	if len(b) < h.size {
		return header{}, nil
	}
	var ipBytes int
	switch family := b[13] >> 4; {
	case command == commandLocal:
		return h, nil
	case family == familyIPv4:
		ipBytes = 4
	case family == familyIPv6:
		ipBytes = 16
	default:
		return h, nil
	}
	addresses := b[v2FixedBytes:h.size]
	if len(addresses) < 2*ipBytes+4 {
		return header{}, ErrMalformed
	}
	ip, _ := netip.AddrFromSlice(addresses[:ipBytes])
	h.source = netip.AddrPortFrom(ip.Unmap(), binary.BigEndian.Uint16(addresses[2*ipBytes:]))
	return h, nil
}
