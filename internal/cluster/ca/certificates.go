// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package ca

// This file makes a Service a tlsconfig.Issuer.

import (
	"crypto/tls"
	"crypto/x509"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/goddard-mq/goddard/internal/transport/tlsconfig"
)

// maxIssued limits the certificates that a server keeps. It needs one for each of its IP addresses.
const maxIssued = 32

// Certificate returns the certificate for a connection that has arrived at the address local, which may be nil. The
// result is nil if the cluster has no CA.
func (s *Service) Certificate(local net.Addr) (*tls.Certificate, error) {
	hosts := append(s.d.Hosts(), "localhost", "127.0.0.1", "::1")
	if local != nil {
		hosts = append(hosts, local.String())
	}
	hosts = tlsconfig.CertificateNames(hosts)
	now := s.d.Now()

	s.mu.Lock()
	defer s.mu.Unlock()
	all := s.authoritiesLocked()
	if len(all) == 0 {
		return nil, nil
	}
	signer := all[0]
	if now.After(signer.cert.NotAfter) {
		signer = all[len(all)-1]
	}
	name := string(signer.cert.SubjectKeyId) + " " + strings.Join(hosts, " ")
	if pair := s.issued[name]; pair != nil && isFresh(pair.Leaf, now) {
		return pair, nil
	}
	pair, err := signer.issue(hosts, now)
	if err != nil {
		return nil, err
	}
	if len(s.issued) >= maxIssued {
		clear(s.issued)
	}
	s.issued[name] = pair
	return pair, nil
}

// isFresh reports whether a certificate needs no renewal. One from the future does, because the clock was wrong.
func isFresh(cert *x509.Certificate, now time.Time) bool {
	age := now.Sub(cert.NotBefore.Add(backdate))
	return age >= 0 && age < renewAfter
}

// HasIssued reports whether a certificate is valid, and belongs to a server of the cluster.
func (s *Service) HasIssued(cert *x509.Certificate) bool {
	now := s.d.Now()
	if now.Before(cert.NotBefore) || now.After(cert.NotAfter) {
		return false
	}
	return slices.ContainsFunc(s.authorities(), func(a authority) bool { return cert.CheckSignatureFrom(a.cert) == nil })
}

// End returns when the current CA expires, or the zero time if there is none.
func (s *Service) End() time.Time {
	if all := s.authorities(); len(all) > 0 {
		return all[0].cert.NotAfter
	}
	return time.Time{}
}
