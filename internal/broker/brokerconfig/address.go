// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package brokerconfig

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/replica/registration"
	"github.com/goddard-mq/goddard/internal/transport/clusterkey"
)

// Advertise completes the addresses that the broker registers for clients and slaves: missing ones are set to an address of this
// machine. It returns the IP address for message ids. warning is why clients may not be able to connect, or "".
func (c *IdentityConfig) Advertise(key *clusterkey.Key, inspect func() (machine, error)) (ip netip.Addr, warning string, err error) {
	bind, _ := netip.ParseAddr(c.Bind) // invalid for a host name or "": then it is treated like 0.0.0.0
	if c.IP == "" && bind.IsValid() && !bind.IsUnspecified() {
		c.IP = bind.Unmap().String()
	}
	if c.IP == "" {
		m, err := inspect()
		if err != nil {
			return ip, "", fmt.Errorf("find an address of this machine for clients (brokerIP1 sets one): %w", err)
		}
		ip, warning = m.address()
		c.IP = ip.String()
	}
	if c.HAIP == "" {
		c.HAIP = c.IP
	}
	if c.HAPort == 0 {
		c.HAPort = c.Port + 1
	}
	if ip, err = addressOf(key, c.IP); err != nil {
		// Clients may be able to resolve the name although this machine cannot. The address is needed only for message ids.
		ip = netip.AddrFrom4([4]byte{127, 0, 0, 1})
		if m, err := inspect(); err == nil {
			ip, _ = m.address()
		}
		return ip, fmt.Sprintf("clients connect to %s, which this machine cannot resolve (%v); message ids contain %s", c.IP, err, ip), nil
	}
	const remedy = "; set an address that clients can reach with --advertise (brokerIP1)"
	switch {
	case ip.IsUnspecified():
		warning = fmt.Sprintf("clients connect to %s, which no machine can reach%s", c.IP, remedy)
	case ip.IsLoopback() && !bind.IsLoopback():
		warning = fmt.Sprintf("clients connect to %s, which only this machine can reach%s", c.IP, remedy)
	case !ip.IsLoopback() && bind.IsLoopback():
		warning = fmt.Sprintf("clients connect to %s, but the broker listens on %s, which only this machine can reach; use --listen 0.0.0.0 (bindAddress) to listen on all addresses", c.IP, bind)
	case warning != "":
		warning = fmt.Sprintf("clients connect to %s, %s%s", c.IP, warning, remedy)
	}
	return ip, warning, nil
}

// resolveWait is the timeout for resolving a host name at the start.
const resolveWait = 5 * time.Second

// addressOf returns the address of a host name or parses an IP address.
func addressOf(key *clusterkey.Key, host string) (netip.Addr, error) {
	if ip, err := netip.ParseAddr(host); err == nil {
		return ip.Unmap(), nil
	}
	ctx, cancel := context.WithTimeout(context.Background(), resolveWait)
	defer cancel()
	ips, err := key.Lookup(ctx, host)
	if err != nil {
		return netip.Addr{}, err
	}
	return pickAddress(ips), nil
}

// pickAddress returns the address that most clients can use: an IPv4 address if there is one, else an IPv6 address, else 127.0.0.1.
// It ignores loopback and link-local addresses.
func pickAddress(ips []netip.Addr) netip.Addr {
	best := netip.AddrFrom4([4]byte{127, 0, 0, 1})
	for _, ip := range ips {
		ip = ip.Unmap().WithZone("")
		switch {
		case !ip.IsGlobalUnicast(): // loopback, link-local, multicast
		case ip.Is4():
			return ip
		case best.IsLoopback():
			best = ip
		}
	}
	return best
}

// machine describes the network interfaces of this machine.
type machine struct {
	interfaces []networkInterface // that are up
	container  bool               // the process runs in a Docker or Podman container
}

type networkInterface struct {
	name         string
	pointToPoint bool
	ips          []netip.Addr
}

// address returns the default address for clients (RocketMQ: NetworkUtil.getLocalAddress). doubt is why clients may not be able to
// connect to it, or "".
func (m machine) address() (ip netip.Addr, doubt string) {
	var ordinary, virtual []netip.Addr
	for _, i := range m.interfaces {
		if i.isVirtual() {
			virtual = append(virtual, i.ips...)
		} else {
			ordinary = append(ordinary, i.ips...)
		}
	}
	if ip = pickAddress(ordinary); !ip.IsLoopback() {
		if m.container {
			doubt = "an address inside a container, which other machines usually cannot reach"
		}
		return ip, doubt
	}
	if ip = pickAddress(virtual); ip.IsLoopback() {
		return ip, ""
	}
	for _, i := range m.interfaces {
		if slices.Contains(i.ips, ip) {
			doubt = fmt.Sprintf("the address of %s, which looks like a VPN or a network of containers", i.name)
		}
	}
	return ip, doubt
}

// virtualNames are prefixes of the names of network interfaces that VPNs, containers and virtual machines use.
var virtualNames = []string{
	"br-", "cali", "cilium", "cni", "docker", "flannel", "kube", "lxc", "lxd", "podman", "veth", "vboxnet", "virbr", "vmnet", "vnet", "weave",
	"gpd", "ipsec", "nordlynx", "ppp", "proton", "tailscale", "tap", "tun", "utun", "wg", "zt",
}

// isVirtual reports whether other machines probably cannot connect to the interface's addresses.
func (i networkInterface) isVirtual() bool {
	return i.pointToPoint || slices.ContainsFunc(virtualNames, func(begin string) bool { return strings.HasPrefix(i.name, begin) })
}

// ThisMachine returns the network interfaces that are up.
func ThisMachine() (machine, error) {
	var m machine
	interfaces, err := net.Interfaces()
	if err != nil {
		return m, err
	}
	for _, i := range interfaces {
		if i.Flags&net.FlagUp == 0 {
			continue
		}
		addrs, err := i.Addrs()
		if err != nil {
			return m, err
		}
		n := networkInterface{name: i.Name, pointToPoint: i.Flags&net.FlagPointToPoint != 0}
		for _, a := range addrs {
			if prefix, err := netip.ParsePrefix(a.String()); err == nil {
				n.ips = append(n.ips, prefix.Addr().Unmap().WithZone(""))
			}
		}
		m.interfaces = append(m.interfaces, n)
	}
	for _, file := range []string{"/.dockerenv", "/run/.containerenv"} {
		if _, err := os.Stat(file); err == nil {
			m.container = true
		}
	}
	return m, nil
}

// Addr returns the host:port that servers connect to, see ClientAddr.
func (c *IdentityConfig) Addr() string { return net.JoinHostPort(c.IP, strconv.Itoa(int(c.Port))) }

// Registered returns how name servers know the broker.
func (c *IdentityConfig) Registered() registration.Broker {
	return registration.Broker{
		Cluster: c.Cluster, Name: c.Name, ID: c.ID, Perm: c.Perm,
		Addr: c.Addr(), ClientAddr: c.ClientAddr(), HAAddr: net.JoinHostPort(c.HAIP, strconv.Itoa(int(c.HAPort))),
	}
}

// Advertised returns the address that a broker with these settings registers for clients. warning is why clients may not be able to
// connect to it, or "".
func Advertised(c IdentityConfig) (addr, warning string, err error) {
	_, warning, err = c.Advertise(nil, ThisMachine)
	return c.ClientAddr(), warning, err
}

// Registered returns what the broker reports to name servers, which learn from it whether namespaces are enabled.
func (c *Config) Registered() registration.Broker {
	broker := c.Identity.Registered()
	broker.Namespaces = c.Topics.Namespaces
	return broker
}
