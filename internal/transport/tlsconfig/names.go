// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package tlsconfig

import (
	"crypto/x509"
	"net"
	"net/netip"
	"slices"
	"strings"
	"unicode"
)

// CertificateNames returns the hosts of addresses in the form in which a certificate has them, sorted. An address need
// not have a port. The result leaves out what no client can connect to, such as 0.0.0.0.
func CertificateNames(addrs []string) (names []string) {
	for _, addr := range addrs {
		if name, ok := certificateName(addr); ok {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

func certificateName(addr string) (name string, ok bool) {
	host, _, err := net.SplitHostPort(addr)
	if err != nil {
		host = addr
	}
	if ip, err := netip.ParseAddr(host); err == nil {
		ip = ip.Unmap().WithZone("")
		return ip.String(), !ip.IsUnspecified()
	}
	name = strings.ToLower(strings.TrimSuffix(host, "."))
	isInvalid := func(r rune) bool {
		return r > unicode.MaxASCII || !(unicode.IsLetter(r) || unicode.IsDigit(r) || r == '-' || r == '_')
	}
	for label := range strings.SplitSeq(strings.TrimPrefix(name, "*."), ".") {
		if label == "" || strings.ContainsFunc(label, isInvalid) {
			return "", false
		}
	}
	return name, true
}

// Unnamed returns the hosts of those addresses that the certificate in tls.server.certPath does not name. It returns
// none for a certificate without any names, which is usual with RocketMQ, whose clients check no names.
func (e *Endpoint) Unnamed(addrs []string) []string {
	pair := e.serverPair.get()
	if pair == nil || !HasNames(pair.Leaf) {
		return nil
	}
	return slices.DeleteFunc(CertificateNames(addrs), func(name string) bool { return pair.Leaf.VerifyHostname(name) == nil })
}

// HasNames reports whether a certificate has alternative names, without which it matches no host.
func HasNames(cert *x509.Certificate) bool { return len(cert.DNSNames)+len(cert.IPAddresses) > 0 }
