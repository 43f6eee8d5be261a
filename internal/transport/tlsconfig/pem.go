// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package tlsconfig

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"encoding/pem"
	"errors"
	"fmt"
	"net"
	"strings"
	"time"

	"github.com/youmark/pkcs8"
)

// convertKey names the legacy provider, without which OpenSSL 3 reads neither RC4 nor DES.
const convertKey = "'openssl pkcs8 -topk8 -v2 aes-256-cbc -provider legacy -provider default -in OLD -out NEW' converts the key (before OpenSSL 3, without both -provider)"

var oidPBES2 = asn1.ObjectIdentifier{1, 2, 840, 113549, 1, 5, 13}

// hasOldScheme reports whether an encrypted PKCS #8 key has a scheme from before PBES2.
func hasOldScheme(der []byte) bool {
	var key struct {
		Scheme pkix.AlgorithmIdentifier
		Data   []byte
	}
	_, err := asn1.Unmarshal(der, &key)
	return err == nil && !key.Scheme.Algorithm.Equal(oidPBES2)
}

// parsePair parses a certificate with its chain, and its key.
func parsePair(certText, keyText []byte, password string) (*tls.Certificate, error) {
	if _, err := parseCertificates(certText); err != nil {
		return nil, err
	}
	keyText, err := decryptKey(keyText, password)
	if err != nil {
		return nil, err
	}
	pair, err := tls.X509KeyPair(certText, keyText)
	if err != nil {
		return nil, errors.New(strings.TrimPrefix(err.Error(), "tls: "))
	}
	return &pair, nil
}

// decryptKey returns the text of a key without its encryption.
func decryptKey(text []byte, password string) ([]byte, error) {
	for block, rest := pem.Decode(text); block != nil; block, rest = pem.Decode(rest) {
		switch {
		case strings.Contains(block.Headers["Proc-Type"], "ENCRYPTED"):
			return nil, errors.New("the key has OpenSSL's old encryption; " + convertKey)
		case block.Type != "ENCRYPTED PRIVATE KEY":
		case hasOldScheme(block.Bytes):
			return nil, errors.New("the key has an encryption from before PBES2, such as PBE-SHA1-RC4-128 or PBE-SHA1-3DES; " + convertKey)
		case password == "":
			return nil, errors.New("the key is encrypted, and there is no password for it; 'openssl pkey -in OLD -out NEW' decrypts a key")
		default:
			der, err := decryptPKCS8(block.Bytes, password)
			if err != nil {
				return nil, fmt.Errorf("cannot decrypt the key (%w): check the password. If it is right, %s", err, convertKey)
			}
			return pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der}), nil
		}
	}
	return text, nil
}

func decryptPKCS8(der []byte, password string) (plain []byte, err error) {
	defer func() {
		if recover() != nil { // package pkcs8 passes wrong lengths on to the cipher
			plain, err = nil, errors.New("the key is damaged")
		}
	}()
	key, err := pkcs8.ParsePKCS8PrivateKey(der, []byte(password))
	if err != nil {
		return nil, err
	}
	return x509.MarshalPKCS8PrivateKey(key)
}

// parseCertificates returns all certificates in a text. Package pem skips a damaged block, such as the end of a file that is being
// written. Here that is an error: a part of a chain must not replace the whole.
func parseCertificates(text []byte) ([]*x509.Certificate, error) {
	var certs []*x509.Certificate
	for block, rest := pem.Decode(text); block != nil; block, rest = pem.Decode(rest) {
		if block.Type != "CERTIFICATE" {
			continue
		}
		cert, err := x509.ParseCertificate(block.Bytes)
		if err != nil {
			return nil, fmt.Errorf("certificate %d: %w", len(certs)+1, err)
		}
		certs = append(certs, cert)
	}
	switch begun := strings.Count("\n"+string(text), "\n-----BEGIN CERTIFICATE-----"); {
	case begun > len(certs):
		return nil, errors.New("a certificate is damaged or cut off")
	case len(certs) == 0:
		return nil, errors.New("no certificate found: want PEM, with a line -----BEGIN CERTIFICATE-----; openssl converts DER and PKCS #12")
	}
	return certs, nil
}

func parseAuthorities(text []byte) (*x509.CertPool, error) {
	certs, err := parseCertificates(text)
	if err != nil {
		return nil, err
	}
	pool := x509.NewCertPool()
	for _, cert := range certs {
		pool.AddCert(cert)
	}
	return pool, nil
}

// generate returns a self-signed certificate. The clients that use TLS by default do not verify certificates.
func generate() (*tls.Certificate, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, fmt.Errorf("generate a TLS key: %w", err)
	}
	now := time.Now()
	template := &x509.Certificate{
		Subject: pkix.Name{CommonName: "Goddard"}, NotBefore: now.AddDate(0, 0, -1), NotAfter: now.AddDate(10, 0, 0),
		KeyUsage: x509.KeyUsageDigitalSignature, ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth},
		DNSNames: []string{"localhost"}, IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1), net.IPv6loopback},
	}
	der, err := x509.CreateCertificate(rand.Reader, template, template, &key.PublicKey, key)
	if err != nil {
		return nil, fmt.Errorf("generate a TLS certificate: %w", err)
	}
	return &tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key}, nil
}
