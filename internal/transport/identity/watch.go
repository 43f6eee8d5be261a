// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package identity

import (
	"context"
	"maps"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/goddard-mq/goddard/internal/sleep"
)

// maxWatched is the number of unconfirmed connections to one host that are watched. The newest are kept: if there are more, most were closed.
const maxWatched = 256

// watched holds the unconfirmed connections.
type watched struct {
	mu     sync.Mutex
	byHost map[string][]unconfirmed
}

type unconfirmed struct {
	conn  net.Conn
	ip    netip.Addr
	since time.Time
}

func (w *watched) add(host string, conn net.Conn) {
	reached, err := netip.ParseAddrPort(conn.RemoteAddr().String())
	if err != nil {
		return
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.byHost == nil {
		w.byHost = map[string][]unconfirmed{}
	}
	list := append(w.byHost[host], unconfirmed{conn, reached.Addr().Unmap(), time.Now()})
	w.byHost[host] = slices.Delete(list, 0, max(len(list)-maxWatched, 0))
}

func (w *watched) hosts() []string {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.Collect(maps.Keys(w.byHost))
}

// takeStale removes and returns the connections to other addresses than a host has; none if ips is empty. It forgets those that are old enough.
func (w *watched) takeStale(host string, ips []netip.Addr) (stale []net.Conn) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.byHost[host] = slices.DeleteFunc(w.byHost[host], func(u unconfirmed) bool {
		moved := len(ips) > 0 && !slices.Contains(ips, u.ip)
		if moved {
			stale = append(stale, u.conn)
		}
		return moved || time.Since(u.since) > watchTime
	})
	if len(w.byHost[host]) == 0 {
		delete(w.byHost, host)
	}
	return stale
}

// Run closes the unconfirmed connections whose host name has got another address, until ctx ends. Their owners then connect again.
func (c *Checker) Run(ctx context.Context) error {
	for sleep.For(ctx, watchInterval) {
		for _, host := range c.watched.hosts() {
			ips, _ := c.Lookup(ctx, host) // without an answer, the connections stay
			for _, conn := range c.watched.takeStale(host, ips) {
				_ = conn.Close()
			}
		}
	}
	return nil
}
