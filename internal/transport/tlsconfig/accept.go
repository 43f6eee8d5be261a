// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package tlsconfig

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
)

// ServerConfig returns the configuration of a port for requests or replication, or nil if TLS is disabled.
func (e *Endpoint) ServerConfig() *tls.Config {
	if e.Mode() == Disabled {
		return nil
	}
	return e.serverConfig(e.certificate, e.clientAuth)
}

// HTTPConfig is ServerConfig for an HTTP port. It does not ask for optional certificates, because browsers would ask their users.
func (e *Endpoint) HTTPConfig() *tls.Config {
	if e.Mode() == Disabled {
		return nil
	}
	if e.clientAuth == requiredCertificate {
		return e.serverConfig(e.certificate, requiredCertificate, "http/1.1")
	}
	return e.serverConfig(e.certificate, noCertificate, "http/1.1")
}

// GRPCConfig is ServerConfig for gRPC clients. They get TLS in all modes, because most of them use it by default. e must not be nil.
func (e *Endpoint) GRPCConfig() *tls.Config {
	certificate := e.certificate
	if e.grpcPair != nil {
		certificate = func(net.Addr) (*tls.Certificate, error) { return e.grpcPair.get(), nil }
	}
	return e.serverConfig(certificate, e.clientAuth, "h2")
}

// serverConfig returns a configuration that only has GetConfigForClient, so that each handshake uses the current files.
func (e *Endpoint) serverConfig(
	certificate func(local net.Addr) (*tls.Certificate, error), clientAuth string, protocols ...string,
) *tls.Config {
	return &tls.Config{GetConfigForClient: func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
		pair, err := certificate(hello.Conn.LocalAddr())
		if err != nil {
			return nil, err
		}
		// Connections last long, so resumed sessions would save little. They would outlive a replaced certificate.
		c := &tls.Config{MinVersion: tls.VersionTLS12, Certificates: []tls.Certificate{*pair}, NextProtos: protocols, SessionTicketsDisabled: true}
		if clientAuth != noCertificate {
			c.ClientAuth = tls.RequestClientCert
			c.VerifyConnection = func(state tls.ConnectionState) error {
				return e.refuse(hello.Conn.RemoteAddr().String(), e.checkClient(state.PeerCertificates))
			}
		}
		return c, nil
	}}
}

// Reasons for which connections are refused.
var (
	ErrPlain         = errors.New("the client does not use TLS, but tls.server.mode is enforcing")
	errNoCertificate = errors.New("the client has sent no certificate, but tls.server.need.client.auth is require")
	errNoAuthorities = errors.New("tls.server.trustCertPath has no authorities")
)

func (e *Endpoint) checkClient(certs []*x509.Certificate) error {
	switch {
	case len(certs) == 0 && e.clientAuth == requiredCertificate:
		return errNoCertificate
	case len(certs) == 0, !e.authClient, e.isOwn(certs):
		return nil
	}
	roots := e.clientRoots.get()
	if roots == nil {
		return errNoAuthorities
	}
	if err := verify(certs, roots, "", x509.ExtKeyUsageClientAuth); err != nil {
		return fmt.Errorf("the certificate of the client, %.100q, is not accepted with tls.server.trustCertPath: %w", certs[0].Subject, err)
	}
	return nil
}

// AcceptPlain returns ErrPlain if a port must close the connection of a client without TLS.
func (e *Endpoint) AcceptPlain(addr string) error {
	if e == nil || e.mode != Enforcing {
		return nil
	}
	return e.refuse(addr, ErrPlain)
}

// refuse reports the reason for refusing a connection, if there is one, and returns it.
func (e *Endpoint) refuse(addr string, reason error) error {
	if reason != nil && e.cfg.Refused != nil {
		e.cfg.Refused(addr, reason)
	}
	return reason
}

// User returns the name of the user to whom the certificates of an accepted connection belong, or "". It does not block or allocate.
func (e *Endpoint) User(certs []*x509.Certificate) string {
	if e == nil || len(certs) == 0 {
		return ""
	}
	var names []string
	switch e.userFrom {
	case fromCommonName:
		return certs[0].Subject.CommonName
	case fromDNSName:
		names = certs[0].DNSNames
	case fromEmail:
		names = certs[0].EmailAddresses
	}
	if len(names) == 0 {
		return ""
	}
	return names[0]
}
