// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package resolve

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"
)

const (
	minPause      = 250 * time.Millisecond // between two look-ups of a name; doubled after each one that changes nothing
	maxPause      = 4 * time.Second
	promptAnswer  = 100 * time.Millisecond // callers wait this long for a look-up if the name has last good addresses
	lookupTimeout = time.Minute
	maxNames      = 4096 // above this, the name that was not looked up for the longest time is forgotten
)

// Cache holds the addresses of names. Its methods may be called concurrently.
type Cache struct {
	lookup func(ctx context.Context, host string) ([]netip.Addr, error)

	mu    sync.Mutex // guards names and their fields
	names map[string]*name
}

// name is what is known of a host name.
type name struct {
	addrs       []netip.Addr  // of the last good answer. The slice is replaced, never modified
	err         error         // of the last look-up
	running     chan struct{} // closed when the look-up ends; nil: none runs
	began       time.Time     // of the running or last look-up
	ended       time.Time
	pause       time.Duration
	unconfirmed []connection
}

// New returns a cache that gets addresses from lookup.
func New(lookup func(ctx context.Context, host string) ([]netip.Addr, error)) *Cache {
	return &Cache{lookup: lookup, names: map[string]*name{}}
}

// System uses the resolver of the operating system. All roles of a process share it, so that an absent server costs one series of look-ups.
var System = New(func(ctx context.Context, host string) ([]netip.Addr, error) {
	return net.DefaultResolver.LookupNetIP(ctx, "ip", host)
})

// Lookup returns the addresses of a host name, or its last good ones. The caller must not modify them. It blocks for more than 100 ms only
// if the name has never had an answer. When ctx ends, the look-up continues for later calls.
func (c *Cache) Lookup(ctx context.Context, host string) ([]netip.Addr, error) {
	addrs, _, err := c.addresses(ctx, host)
	return addrs, err
}

// addresses is Lookup. confirmed is false if the addresses are from an earlier look-up than the last one.
func (c *Cache) addresses(ctx context.Context, host string) (addrs []netip.Addr, confirmed bool, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	n := c.nameLocked(host)
	if n.running == nil && time.Since(n.ended) >= n.pause {
		c.beginLocked(host, n)
	}
	if running := n.running; running != nil {
		var late <-chan time.Time
		if len(n.addrs) > 0 {
			late = time.After(promptAnswer - time.Since(n.began))
		}
		c.mu.Unlock()
		select {
		case <-running:
		case <-late:
		case <-ctx.Done():
		}
		c.mu.Lock()
	}
	switch {
	case len(n.addrs) > 0:
		return n.addrs, n.running == nil && n.err == nil, nil
	case n.running != nil && ctx.Err() != nil:
		return nil, false, fmt.Errorf("look up %s: no DNS server has answered yet: %w", host, ctx.Err())
	}
	return nil, false, n.err
}

// nameLocked returns the entry of a name, and adds it if necessary.
func (c *Cache) nameLocked(host string) *name {
	if n := c.names[host]; n != nil {
		return n
	}
	if len(c.names) >= maxNames {
		oldest := ""
		for other, n := range c.names {
			if oldest == "" || n.began.Before(c.names[oldest].began) {
				oldest = other
			}
		}
		delete(c.names, oldest)
	}
	c.names[host] = new(name)
	return c.names[host]
}

// beginLocked starts a look-up in the background. The look-up continues after the connection attempt that needed it has
// timed out, so the next attempt can use a late answer. For example, if the first of two DNS servers is down:
//  1. The operating system waits five seconds for the first DNS server.
//  2. Meanwhile, the connection attempt times out.
//  3. The operating system asks the second DNS server, and the answer goes into the cache.
//  4. The next connection attempt uses the cached address.
func (c *Cache) beginLocked(host string, n *name) {
	if time.Since(n.ended) > 2*maxPause { // nobody has tried again and again
		n.pause = 0
	}
	n.running, n.began = make(chan struct{}), time.Now()
	go func() {
		ctx, cancel := context.WithTimeout(context.Background(), lookupTimeout)
		defer cancel()
		addrs, err := c.lookup(ctx, host)
		c.mu.Lock()
		defer c.mu.Unlock()
		n.answered(host, addrs, err)
		c.confirmLocked(host, n)
	}()
}

// answered stores the result of a look-up. If the look-up has failed or has returned the same addresses as before, the
// pause before the next look-up doubles, up to maxPause.
func (n *name) answered(host string, addrs []netip.Addr, err error) {
	if len(addrs) == 0 {
		err = cmp.Or[error](err, &net.DNSError{Err: "no such host", Name: host, IsNotFound: true})
	}
	n.err, n.ended, n.pause = err, time.Now(), min(max(2*n.pause, minPause), maxPause)
	close(n.running)
	n.running = nil
	if err != nil {
		return
	}
	addrs = slices.Clone(addrs)
	for i := range addrs {
		addrs[i] = addrs[i].Unmap()
	}
	if len(addrs) != len(n.addrs) || slices.ContainsFunc(addrs, func(a netip.Addr) bool { return !slices.Contains(n.addrs, a) }) {
		n.addrs, n.pause = addrs, minPause
	}
}
