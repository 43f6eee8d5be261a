// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package command

import (
	"crypto/x509"
	"errors"
	"strings"

	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/transport/tlsconfig"
)

// tlsFailure is a way in which a connection can fail because of TLS.
type tlsFailure int

const (
	notTLS             tlsFailure = iota
	noAlternativeNames            // the server's certificate has no names that could match
	unknownAuthority              // no trusted authority has signed the server's certificate
	wrongName                     // the server's certificate is for other names
	serverCertExpired             // or it is not valid yet
	serverCertUnusable            // for any other reason
	clientCertExpired             // the server has said so
	handshakeRefused              // the server has sent the alert handshake_failure
	connectionClosed              // before the server has sent anything; TLS is only one of the possible causes
)

// tlsFailureOf returns how TLS may have caused err.
func tlsFailureOf(err error) tlsFailure {
	if mismatch, ok := errors.AsType[x509.HostnameError](err); ok {
		if !tlsconfig.HasNames(mismatch.Certificate) {
			return noAlternativeNames
		}
		return wrongName
	}
	if _, ok := errors.AsType[x509.UnknownAuthorityError](err); ok {
		return unknownAuthority
	}
	if invalid, ok := errors.AsType[x509.CertificateInvalidError](err); ok && invalid.Reason == x509.Expired {
		return serverCertExpired
	}
	if failure := untypedTLSFailure(err); failure != notTLS {
		return failure
	}
	if errors.Is(err, remoting.ErrClosed) && !errors.Is(err, remoting.ErrInterrupted) {
		return connectionClosed
	}
	return notTLS
}

// untypedTLSFailure recognizes the failures for which Go exports no type: the alerts that a peer has sent, and most
// faults of a certificate, such as one that cannot be parsed.
func untypedTLSFailure(err error) tlsFailure {
	switch text := err.Error(); {
	case strings.Contains(text, "tls: expired certificate"):
		return clientCertExpired
	case strings.Contains(text, "x509: "), strings.Contains(text, "failed to verify certificate"):
		return serverCertUnusable
	case strings.Contains(text, "tls: handshake failure"):
		return handshakeRefused
	}
	return notTLS
}
