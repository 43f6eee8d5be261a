// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package listener

import (
	"fmt"
	"net"
	"net/netip"
	"sync/atomic"

	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Listener holds the open ports and the current advertised address of a listener.
type Listener struct {
	cfg        Config
	sockets    []socket
	ports      []int // bound port numbers by slot
	advertised atomic.Pointer[advertisement]
	unresolved string // the last host name whose failed lookup was logged; Server.advertising guards it
	sessions   atomic.Int32
}

// socket is an open port. Its slot is mainSlot, or the number of its broker group plus 1.
type socket struct {
	net.Listener
	slot int
}

const mainSlot = 0

// Open opens all ports of a listener with listen, or none.
func Open(cfg Config, listen func(addr string) (net.Listener, error)) (*Listener, error) {
	host, first, err := cfg.split(cfg.Bind)
	if err != nil {
		return nil, fmt.Errorf("the bind address %w", err)
	}
	l := &Listener{cfg: cfg}
	l.advertised.Store(l.newAdvertisement(cfg.Advertised, true))
	for slot := range cfg.GroupPorts + 1 {
		ports := []int{first + slot*groupPortStep}
		if first == 0 {
			ports[0] = 0
		} else if cfg.VIP {
			ports = append(ports, ports[0]-vipBelow)
		}
		for i, port := range ports {
			opened, err := listen(joinAddr(host, port))
			if err != nil {
				l.Close()
				return nil, err
			}
			if l.sockets = append(l.sockets, socket{opened, slot}); i == 0 {
				l.ports = append(l.ports, opened.Addr().(*net.TCPAddr).Port)
			}
		}
	}
	l.cfg.Bind = joinAddr(host, l.ports[mainSlot])
	return l, nil
}

// Close closes the ports. It may be called twice.
func (l *Listener) Close() {
	for _, s := range l.sockets {
		_ = s.Close()
	}
}

// Info describes the listener, without its group ports.
func (l *Listener) Info() protocol.ListenerInfo {
	advertised := l.advertised.Load()
	return protocol.ListenerInfo{
		Name:        l.cfg.Name,
		Bind:        l.cfg.Bind,
		Advertised:  advertised.addr,
		Durable:     advertised.durable,
		Connections: l.sessions.Load(),
	}
}

// slotOf returns the slot of the port that routes name for a group.
func (l *Listener) slotOf(g *group) int {
	if g == nil || g.slot > l.cfg.GroupPorts {
		return mainSlot
	}
	return g.slot
}

// address returns the advertised address of a slot, for a client whose connection has arrived at local.
func (l *Listener) address(slot int, local string) string {
	if host, port, err := l.cfg.split(l.advertised.Load().addr); err == nil {
		return joinAddr(host, port+slot*groupPortStep)
	}
	host, _, _ := net.SplitHostPort(local)
	return joinAddr(host, l.ports[slot])
}

// storeHost returns the same address as the method address, but always with an IP address. The result is invalid if
// the advertised host name is not resolved.
func (l *Listener) storeHost(slot int, local netip.Addr) netip.AddrPort {
	a := l.advertised.Load()
	if a.addr == "" {
		return netip.AddrPortFrom(local, uint16(l.ports[slot]))
	}
	return netip.AddrPortFrom(a.ip, uint16(a.port+slot*groupPortStep))
}

// StoreHostAt returns the store host of the messages for a connection that has arrived at the address local. The
// result is invalid if local is no port of the listener, or if the advertised host name is not resolved.
func (l *Listener) StoreHostAt(local netip.AddrPort) netip.AddrPort {
	for _, s := range l.sockets {
		bound := s.Addr().(*net.TCPAddr).AddrPort()
		ip := bound.Addr().Unmap()
		if bound.Port() == local.Port() && (!ip.IsValid() || ip.IsUnspecified() || ip == local.Addr()) {
			return l.storeHost(s.slot, local.Addr())
		}
	}
	return netip.AddrPort{}
}
