// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package route

import (
	"fmt"
	"net"
	"net/netip"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"github.com/goddard-mq/goddard/internal/text/redact"
)

// DefaultPort is the port of name servers whose address does not contain one.
const DefaultPort = "9876"

// Addresses holds the configured addresses of name servers.
type Addresses struct {
	Fixed    []string // host:port
	ListURLs []string // http or https URLs that return a list of addresses
}

// ParseAddresses parses lists of name server addresses, separated by semicolons, commas or white
// space. An address is host:port, a host alone (port 9876), an IPv6 address with or without
// brackets, or an http or https URL that returns such a list. http://host:port without a
// path is an address, as for Java clients, unless a web server answers there. Duplicates are removed. The error
// names the first invalid address.
func ParseAddresses(texts ...string) (Addresses, error) {
	var a Addresses
	for _, text := range texts {
		for _, entry := range strings.FieldsFunc(text, isSeparator) {
			err := a.add(entry)
			if err == nil {
				continue
			}
			// A separator inside a password cuts the URL, so the invalid entry may be a piece of that password.
			all := strings.Join(texts, ";")
			if shown := redact.URL(all); shown != all {
				err = fmt.Errorf("name servers %q are not valid: expected host:port, or an http or https URL", shown)
			}
			return Addresses{}, err
		}
	}
	if len(a.Fixed)+len(a.ListURLs) == 0 {
		return Addresses{}, fmt.Errorf("no name server given: expected an address such as 127.0.0.1:%s", DefaultPort)
	}
	return a, nil
}

func isSeparator(r rune) bool {
	return r == ';' || r == ',' || r == ' ' || r == '\t' || r == '\n' || r == '\r'
}

func (a *Addresses) add(entry string) error {
	if addr := addressIn(entry); strings.HasSuffix(addr, ":"+DefaultPort) {
		entry = addr
	}
	if strings.Contains(entry, "://") {
		if err := checkURL(entry); err != nil {
			return err
		}
		if !slices.Contains(a.ListURLs, entry) {
			a.ListURLs = append(a.ListURLs, entry)
		}
		return nil
	}
	addr, err := parseAddress(entry)
	if err != nil {
		return err
	}
	if !slices.Contains(a.Fixed, addr) {
		a.Fixed = append(a.Fixed, addr)
	}
	return nil
}

// addressIn returns host:port if a URL is http://host:port, otherwise "".
func addressIn(url string) string {
	rest, ok := strings.CutPrefix(strings.TrimSuffix(url, "/"), "http://")
	if addr, err := parseAddress(rest); ok && err == nil && addr == rest {
		return addr
	}
	return ""
}

func checkURL(entry string) error {
	u, err := url.Parse(entry)
	if err != nil || u.Host == "" || u.Scheme != "http" && u.Scheme != "https" {
		return fmt.Errorf("name server list %q is not an http or https URL", entry)
	}
	return nil
}

func parseAddress(entry string) (string, error) {
	bare := entry
	if strings.HasPrefix(entry, "[") && strings.HasSuffix(entry, "]") {
		bare = entry[1 : len(entry)-1]
	}
	if ip, err := netip.ParseAddr(bare); err == nil && validZone(ip) {
		return net.JoinHostPort(ip.String(), DefaultPort), nil
	}
	if !strings.Contains(entry, ":") {
		entry += ":" + DefaultPort
	}
	host, port, err := net.SplitHostPort(entry)
	if err != nil || !validHost(host) {
		return "", fmt.Errorf("name server %q is not an address: expected host:port", entry)
	}
	if n, err := strconv.ParseUint(port, 10, 16); err != nil || n == 0 {
		return "", fmt.Errorf("name server %q has no valid port: expected host:port with a port of 1 to 65535", entry)
	}
	return net.JoinHostPort(host, port), nil
}

// validHost reports whether host is an IP address or may be a DNS name.
func validHost(host string) bool {
	if ip, err := netip.ParseAddr(host); err == nil {
		return validZone(ip)
	}
	odd := func(r rune) bool {
		return r != '.' && r != '-' && r != '_' && !unicode.IsLetter(r) && !unicode.IsDigit(r)
	}
	return host != "" && strings.IndexFunc(host, odd) < 0
}

// validZone reports whether the zone of an IPv6 address may be the name of a network interface.
func validZone(ip netip.Addr) bool { return !strings.ContainsAny(ip.Zone(), "[]:%/") }
