// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package brokerconfig

import (
	"net/netip"
	"strings"
	"testing"
)

func TestAdvertisedAddress(t *testing.T) {
	t.Parallel()
	up := func(name string, ips ...string) networkInterface {
		i := networkInterface{name: name}
		for _, ip := range ips {
			i.ips = append(i.ips, netip.MustParseAddr(ip))
		}
		return i
	}
	lo, eth, eth6 := up("lo", "127.0.0.1", "::1"), up("eth0", "10.1.2.3"), up("eth0", "fe80::1", "2001:db8::7")
	docker, vpn := up("docker0", "172.17.0.1"), up("tun0", "10.8.0.6")
	leased := up("en5", "10.9.0.6")
	leased.pointToPoint = true
	tests := []struct {
		situation string
		given     IdentityConfig
		machine   machine
		ip, ha    string
		haPort    int32
		warning   string // part of it
	}{
		{"nothing set, one IPv4 address", IdentityConfig{Bind: "0.0.0.0", Port: 10911}, machine{interfaces: []networkInterface{lo, eth}}, "10.1.2.3", "10.1.2.3", 10912, ""},
		{"IPv6 first: IPv4 still wins, old clients cannot read IPv6 hosts", IdentityConfig{Bind: "::", Port: 1}, machine{interfaces: []networkInterface{lo, eth6, eth}}, "10.1.2.3", "10.1.2.3", 2, ""},
		{"IPv6 only", IdentityConfig{Bind: "::", Port: 1}, machine{interfaces: []networkInterface{lo, eth6}}, "2001:db8::7", "2001:db8::7", 2, ""},
		{"VPN and containers first", IdentityConfig{Bind: "0.0.0.0", Port: 1}, machine{interfaces: []networkInterface{lo, docker, vpn, leased, eth}}, "10.1.2.3", "10.1.2.3", 2, ""},
		{"nothing but containers", IdentityConfig{Bind: "0.0.0.0", Port: 1}, machine{interfaces: []networkInterface{lo, docker}}, "172.17.0.1", "172.17.0.1", 2, "docker0, which looks like"},
		{"nothing but a leased line", IdentityConfig{Bind: "0.0.0.0", Port: 1}, machine{interfaces: []networkInterface{lo, leased}}, "10.9.0.6", "10.9.0.6", 2, "en5, which looks like"},
		{"in a container", IdentityConfig{Bind: "0.0.0.0", Port: 1}, machine{interfaces: []networkInterface{lo, eth}, container: true}, "10.1.2.3", "10.1.2.3", 2, "inside a container"},
		{"in a container, address set", IdentityConfig{IP: "192.0.2.1", Bind: "0.0.0.0", Port: 1}, machine{interfaces: []networkInterface{lo, eth}, container: true}, "192.0.2.1", "192.0.2.1", 2, ""},
		{"no network at all", IdentityConfig{Bind: "0.0.0.0", Port: 1}, machine{interfaces: []networkInterface{lo}}, "127.0.0.1", "127.0.0.1", 2, "only this machine"},
		{"listening on loopback", IdentityConfig{Bind: "127.0.0.1", Port: 1}, machine{interfaces: []networkInterface{lo, eth}}, "127.0.0.1", "127.0.0.1", 2, ""},
		{"listening on IPv6 loopback", IdentityConfig{Bind: "::1", Port: 1}, machine{}, "::1", "::1", 2, ""},
		{"listening on one address", IdentityConfig{Bind: "10.1.2.3", Port: 1}, machine{}, "10.1.2.3", "10.1.2.3", 2, ""},
		{"address set", IdentityConfig{IP: "192.0.2.1", HAIP: "192.0.2.2", HAPort: 7, Port: 1}, machine{interfaces: []networkInterface{eth}}, "192.0.2.1", "192.0.2.2", 7, ""},
		{"unspecified address set", IdentityConfig{IP: "0.0.0.0", Port: 1}, machine{}, "0.0.0.0", "0.0.0.0", 2, "no machine"},
		{"loopback set, listening everywhere", IdentityConfig{IP: "127.0.0.1", Bind: "0.0.0.0", Port: 1}, machine{}, "127.0.0.1", "127.0.0.1", 2, "only this machine"},
		{"address set, listening on loopback", IdentityConfig{IP: "192.0.2.1", Bind: "127.0.0.1", Port: 1}, machine{}, "192.0.2.1", "192.0.2.1", 2, "listens on 127.0.0.1"},
		{"name set", IdentityConfig{IP: "localhost", Bind: "127.0.0.1", Port: 1}, machine{}, "localhost", "localhost", 2, ""},
		{"name set that this machine does not know", IdentityConfig{IP: "mq.invalid", Bind: "0.0.0.0", Port: 1}, machine{interfaces: []networkInterface{lo, eth}}, "mq.invalid", "mq.invalid", 2, "cannot resolve"},
	}
	for _, tt := range tests {
		t.Run(tt.situation, func(t *testing.T) {
			c := tt.given
			ip, warning, err := c.Advertise(nil, func() (machine, error) { return tt.machine, nil })
			if err != nil {
				t.Fatal(err)
			}
			if c.IP != tt.ip || c.HAIP != tt.ha || c.HAPort != tt.haPort {
				t.Errorf("advertised %s, %s:%d; want %s, %s:%d", c.IP, c.HAIP, c.HAPort, tt.ip, tt.ha, tt.haPort)
			}
			if (warning == "") != (tt.warning == "") || !strings.Contains(warning, tt.warning) {
				t.Errorf("warning %q, want %q", warning, tt.warning)
			}
			if !ip.IsValid() {
				t.Error("no address for message ids")
			}
		})
	}
}

func TestThisMachine(t *testing.T) {
	t.Parallel()
	m, err := ThisMachine()
	if err != nil || len(m.interfaces) == 0 {
		t.Errorf("%+v, %v", m, err)
	}
}
