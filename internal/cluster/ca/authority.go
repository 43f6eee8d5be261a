// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package ca

import (
	"bytes"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/hex"
	"encoding/pem"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"time"

	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

const (
	day = 24 * time.Hour

	authorityLife   = 3650 * day
	certificateLife = 90 * day
	// renewAfter is the age at which a server replaces its certificate.
	renewAfter = 30 * day
	// backdate makes a new certificate valid for clients whose clocks are behind.
	backdate = day
	// maxLinks is the number of replacements that a client survives with its first CA. Java's clients accept no longer chains.
	maxLinks = 5
)

// entry is the value in the metadata.
type entry struct {
	Current stored  `json:"current"`
	Next    *stored `json:"next,omitempty"`
	// Founding is true if the cluster has had a CA from its creation, see Service.FromTheStart.
	Founding bool `json:"founding,omitempty"`
}

// stored is a CA in DER.
type stored struct {
	Certificate []byte `json:"certificate"`
	Key         []byte `json:"key"` // in PKCS #8
	// Links has this CA as the previous one has signed it, and then the Links of that CA.
	Links [][]byte `json:"links,omitempty"`
}

// newName returns a random name, so that clients which trust two CAs can tell them apart.
func newName() string { return "Goddard cluster CA " + rand.Text()[:8] }

// generate returns a new CA. It has no limit on the length of a chain, because it will sign its successor.
func generate(name string, now time.Time) (stored, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return stored{}, err
	}
	template := &x509.Certificate{
		Subject:               pkix.Name{CommonName: name},
		NotBefore:             now.Add(-backdate),
		NotAfter:              now.Add(authorityLife),
		KeyUsage:              x509.KeyUsageCertSign,
		BasicConstraintsValid: true,
		IsCA:                  true,
	}
	var s stored
	if s.Certificate, err = x509.CreateCertificate(rand.Reader, template, template, &key.PublicKey, key); err != nil {
		return stored{}, err
	}
	s.Key, err = x509.MarshalPKCS8PrivateKey(key)
	return s, err
}

// authority is a parsed CA.
type authority struct {
	cert  *x509.Certificate
	key   any
	links []*x509.Certificate
}

func (s stored) parse() (authority, error) {
	cert, certErr := x509.ParseCertificate(s.Certificate)
	key, keyErr := x509.ParsePKCS8PrivateKey(s.Key)
	links, linksErr := x509.ParseCertificates(slices.Concat(s.Links...))
	return authority{cert, key, links}, errors.Join(certErr, keyErr, linksErr)
}

// vouchFor returns next with the links through which clients that trust a, or one of its predecessors, accept next.
func (a authority) vouchFor(next stored) (stored, error) {
	cert, err := x509.ParseCertificate(next.Certificate)
	if err != nil {
		return stored{}, err
	}
	template := &x509.Certificate{
		RawSubject:            cert.RawSubject,
		SubjectKeyId:          cert.SubjectKeyId,
		AuthorityKeyId:        a.cert.SubjectKeyId, // Go leaves it out if both CAs have the same name.
		NotBefore:             cert.NotBefore,
		NotAfter:              cert.NotAfter,
		KeyUsage:              x509.KeyUsageCertSign,
		BasicConstraintsValid: true,
		IsCA:                  true,
	}
	link, err := x509.CreateCertificate(rand.Reader, template, a.cert, cert.PublicKey, a.key)
	if err != nil {
		return stored{}, fmt.Errorf("sign the next CA: %w", err)
	}
	next.Links = [][]byte{link}
	for _, older := range a.links[:min(len(a.links), maxLinks-1)] {
		next.Links = append(next.Links, older.Raw)
	}
	return next, nil
}

// passesOnItsName reports whether the successor of a needs the same name. The CAs of Goddard 1.5.0 allow no other CA below
// them, but a CA with the same name does not count for that limit (RFC 5280, section 4.2.1.9).
func (a authority) passesOnItsName() bool {
	return a.cert.MaxPathLenZero || (len(a.links) > 0 && bytes.Equal(a.links[0].RawIssuer, a.cert.RawSubject))
}

// id returns the SHA-256 fingerprint of the certificate.
func (s stored) id() string {
	sum := sha256.Sum256(s.Certificate)
	return hex.EncodeToString(sum[:])
}

// public returns what clients may know of a CA.
func (a authority) public() protocol.Authority {
	return protocol.Authority{
		ID:          stored{Certificate: a.cert.Raw}.id(),
		Certificate: string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: a.cert.Raw})),
		NotAfter:    a.cert.NotAfter,
	}
}

// issue returns a certificate with a new key for host names and IP addresses. A server also presents it as a client of
// other servers.
func (a authority) issue(hosts []string, now time.Time) (*tls.Certificate, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, err
	}
	template := &x509.Certificate{
		Subject:               pkix.Name{CommonName: "Goddard server"},
		NotBefore:             now.Add(-backdate),
		NotAfter:              now.Add(certificateLife),
		KeyUsage:              x509.KeyUsageDigitalSignature,
		ExtKeyUsage:           []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth},
		BasicConstraintsValid: true,
	}
	for _, host := range hosts {
		if ip, err := netip.ParseAddr(host); err == nil {
			template.IPAddresses = append(template.IPAddresses, ip.AsSlice())
		} else {
			template.DNSNames = append(template.DNSNames, host)
		}
	}
	der, err := x509.CreateCertificate(rand.Reader, template, a.cert, &key.PublicKey, a.key)
	if err != nil {
		return nil, fmt.Errorf("sign a certificate with the cluster's CA: %w", err)
	}
	chain := [][]byte{der}
	for _, link := range a.links {
		if link.NotAfter.After(now.Add(renewAfter)) { // Some clients refuse a chain with an expired link that they do not need.
			chain = append(chain, link.Raw)
		}
	}
	leaf, err := x509.ParseCertificate(der)
	return &tls.Certificate{Certificate: chain, PrivateKey: key, Leaf: leaf}, err
}
