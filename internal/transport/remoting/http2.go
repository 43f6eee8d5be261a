// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package remoting

import (
	"bytes"
	"crypto/tls"
	"encoding/binary"
	"errors"
	"io"
	"net"
	"slices"

	"github.com/goddard-mq/goddard/internal/transport/admission"
)

// http2Preface is how a client of HTTP/2 without TLS begins. Its first bytes are also those of a PROXY header.
const http2Preface = "PRI * HTTP/2"

// errHTTP2 ends the reading of a connection that goes to Config.HTTP2.
var errHTTP2 = errors.New("the client uses HTTP/2")

// isHTTP2 reports whether a connection that begins with b is from a client that speaks only HTTP/2, with or without TLS. known is false
// while more bytes are needed.
func isHTTP2(b []byte) (is, known bool) {
	if b[0] != firstTLSByte {
		n := min(len(b), len(http2Preface))
		is = string(b[:n]) == http2Preface[:n]
		return is, !is || n == len(http2Preface)
	}
	const recordHeader = 5
	if len(b) < recordHeader || len(b) < recordHeader+int(binary.BigEndian.Uint16(b[3:])) {
		return false, false
	}
	_ = tls.Server(&prefixConn{Conn: endedConn{}, prefix: b}, &tls.Config{
		GetConfigForClient: func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
			is = slices.Contains(hello.SupportedProtos, "h2") && !slices.Contains(hello.SupportedProtos, "http/1.1")
			return nil, errHTTP2 // ends the handshake
		},
	}).Handshake()
	return is, true
}

// endedConn is a connection that has nothing to read and discards what is written.
type endedConn struct{ net.Conn }

func (endedConn) Read([]byte) (int, error)    { return 0, io.EOF }
func (endedConn) Write(b []byte) (int, error) { return len(b), nil }

// LooksLikeTLS reports whether the first bytes of a connection begin a TLS handshake.
func LooksLikeTLS(first []byte) bool { return len(first) > 0 && first[0] == firstTLSByte }

// LooksLikeGRPC reports whether the first bytes of a connection are enough to tell that it is from a gRPC client.
func LooksLikeGRPC(first []byte) bool {
	if len(first) == 0 {
		return false
	}
	is, known := isHTTP2(first)
	return is && known
}

// handOver passes the socket to Config.HTTP2, with the address of the client and the bytes that were read. This Conn
// then ends without closing the socket.
func (c *Conn) handOver() {
	socket := c.nc
	if l, ok := socket.(*loopConn); ok {
		socket = l.TCPConn
	}
	c.handedOver.Store(true)
	go c.cfg.HTTP2(admission.Resume(socket, c.RemoteAddrPort(), bytes.Clone(c.in.unread())))
}

// DetectTLS waits for the first byte of an accepted connection, and reports whether it begins a TLS handshake. The byte can still be
// read from the result, which is nc itself where the system allows that.
func DetectTLS(nc net.Conn) (_ net.Conn, isTLS bool, err error) {
	var first [1]byte
	if raw := rawConn(nc); raw != nil {
		err = peek(raw, first[:])
	} else if _, err = io.ReadFull(nc, first[:]); err == nil {
		nc = &prefixConn{Conn: nc, prefix: first[:]}
	}
	return nc, first[0] == firstTLSByte, err
}
