// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package ca

import (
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
)

// entry is the value in the metadata.
type entry struct {
	Current stored  `json:"current"`
	Next    *stored `json:"next,omitempty"`
}

// stored is a CA in DER.
type stored struct {
	Certificate []byte `json:"certificate"`
	Key         []byte `json:"key"` // in PKCS #8
}

// generate returns a new CA. Its name is random, so that clients which trust two CAs can tell them apart.
func generate(now time.Time) (stored, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return stored{}, err
	}
	template := &x509.Certificate{
		Subject:               pkix.Name{CommonName: "Goddard cluster CA " + rand.Text()[:8]},
		NotBefore:             now.Add(-backdate),
		NotAfter:              now.Add(authorityLife),
		KeyUsage:              x509.KeyUsageCertSign,
		BasicConstraintsValid: true,
		IsCA:                  true,
		MaxPathLenZero:        true,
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
	cert *x509.Certificate
	key  any
}

func (s stored) parse() (authority, error) {
	cert, certErr := x509.ParseCertificate(s.Certificate)
	key, keyErr := x509.ParsePKCS8PrivateKey(s.Key)
	return authority{cert, key}, errors.Join(certErr, keyErr)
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
	leaf, err := x509.ParseCertificate(der)
	return &tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key, Leaf: leaf}, err
}
