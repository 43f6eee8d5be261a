// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package confidential encrypts the connections of requests that carry secret keys, for callers without TLS options.
//
// The sender of such a request marks its context with Require. Tunnels, detours and the cluster key lie between the
// sender and the socket, so the mark reaches the one function that knows whether the connection would be plain.
//
// Such a caller has no CA, and cannot verify the server. So this protects against those who read the network, and not
// against those who can pose as a server. RocketMQ has no counterpart.
package confidential

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"

	"github.com/goddard-mq/goddard/internal/transport/admission"
)

type key struct{}

// Require returns a context whose requests and connections must not cross the network in plain text.
func Require(ctx context.Context) context.Context { return context.WithValue(ctx, key{}, true) }

// Required reports whether a context comes from Require.
func Required(ctx context.Context) bool { return ctx.Value(key{}) != nil }

// NeedsTLS reports whether a plain connection that was opened with ctx must start TLS. One that stays on this machine
// need not.
func NeedsTLS(ctx context.Context, conn net.Conn) bool {
	peer, own := admission.AddrPortOf(conn.RemoteAddr()), admission.AddrPortOf(conn.LocalAddr())
	return Required(ctx) && !admission.IsLocal(peer.Addr(), own.Addr())
}

// ErrNoTLS is returned if the handshake of Protect fails.
var ErrNoTLS = errors.New("the request carries secret keys, so it needs a server that accepts TLS")

// Protect starts TLS on a new plain connection if NeedsTLS says so. It closes conn after an error.
func Protect(ctx context.Context, conn net.Conn) (net.Conn, error) {
	if !NeedsTLS(ctx, conn) {
		return conn, nil
	}
	secured := tls.Client(conn, &tls.Config{MinVersion: tls.VersionTLS12, InsecureSkipVerify: true})
	if err := secured.HandshakeContext(ctx); err != nil {
		_ = conn.Close()
		return nil, fmt.Errorf("%w: %w", ErrNoTLS, err)
	}
	return secured, nil
}
