// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package tlsconfig

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net"

	"github.com/goddard-mq/goddard/internal/transport/confidential"
	"github.com/goddard-mq/goddard/internal/transport/nowait"
)

// Dials reports whether connections to other servers use TLS.
func (e *Endpoint) Dials() bool { return e != nil && e.dials }

// Secure starts TLS on a new connection to addr, if Dials reports that, or if the connection will carry secrets. If there
// is an error, it closes conn.
func (e *Endpoint) Secure(ctx context.Context, conn net.Conn, addr string) (net.Conn, error) {
	if e == nil {
		return confidential.Protect(ctx, conn)
	}
	if !e.dials && (e.PlainLogins() == LoginsAllowed || !confidential.NeedsTLS(ctx, conn)) {
		return conn, nil
	}
	host, _, _ := net.SplitHostPort(addr)
	name := cmp.Or(e.cfg.Settings.ServerName, host)
	return handshake(ctx, conn, &tls.Config{
		MinVersion: tls.VersionTLS12, ServerName: name,
		InsecureSkipVerify: true, // see checkServer
		VerifyConnection:   func(state tls.ConnectionState) error { return e.checkServer(state.PeerCertificates, name) },
		GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
			if pair := e.clientPair.get(); pair != nil {
				return pair, nil
			}
			return e.certificate(nil)
		},
	})
}

// checkServer verifies the certificate of another server. RocketMQ checks only who has signed it, so the certificates of its clusters
// often have no names. With the authorities of the system that would prove nothing, so the name is checked then.
func (e *Endpoint) checkServer(certs []*x509.Certificate, name string) error {
	if !e.authServer || e.isOwn(certs) {
		return nil
	}
	roots := e.serverRoots.get()
	if roots != nil {
		name = e.cfg.Settings.ServerName
	}
	if err := verify(certs, roots, name, x509.ExtKeyUsageServerAuth); err != nil {
		return fmt.Errorf("the certificate of the server, %.100q, is not accepted with the settings tls.client.*: %w", certs[0].Subject, err)
	}
	return nil
}

func handshake(ctx context.Context, conn net.Conn, config *tls.Config) (net.Conn, error) {
	secured := tls.Client(nowait.Wrap(conn), config)
	if err := secured.HandshakeContext(ctx); err != nil {
		_ = conn.Close()
		return nil, fmt.Errorf("TLS handshake: %w", err)
	}
	return Conn{secured}, nil
}

// Conn is a TLS connection whose Close does not block. That of tls.Conn writes, and waits up to 5 s for a peer that does not read.
type Conn struct{ *tls.Conn }

// Close closes the connection. The peer's Read returns io.ErrUnexpectedEOF.
func (c Conn) Close() error { return c.NetConn().Close() }
