// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package admission

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"net/netip"

	"github.com/pires/go-proxyproto"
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
	size := headerSize(b)
	if size == 0 || size > len(b) {
		return header{}, nil
	}
	parsed, err := proxyproto.Read(bufio.NewReader(bytes.NewReader(b[:size])))
	if err != nil {
		return header{}, fmt.Errorf("%w: %w", ErrMalformed, err)
	}
	h := header{size: size}
	if source, ok := parsed.SourceAddr.(interface{ AddrPort() netip.AddrPort }); ok && parsed.Command.IsProxy() {
		addr := source.AddrPort()
		h.source = netip.AddrPortFrom(addr.Addr().Unmap(), addr.Port())
	}
	return h, nil
}

// headerSize returns the size of the header that b begins with, or 0 if that is not known yet. The library can only
// wait for the rest of a header, which an event loop must not do.
func headerSize(b []byte) int {
	switch {
	case !mayStartWith(b, v1Start) && len(b) < v2FixedBytes:
		return 0
	case !mayStartWith(b, v1Start):
		return v2FixedBytes + int(binary.BigEndian.Uint16(b[v2FixedBytes-2:]))
	}
	size := bytes.IndexByte(b[:min(len(b), v1MaxBytes)], '\n') + 1
	if size == 0 && len(b) >= v1MaxBytes {
		return v1MaxBytes
	}
	return size
}
