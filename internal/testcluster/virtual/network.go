// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package virtual

import (
	"context"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"github.com/goddard-mq/goddard/internal/sleep"
)

const (
	// Latency is the time that a packet takes without faults.
	Latency = time.Millisecond
	// lostAfter is the time after which a connection breaks whose data cannot be delivered, as with TCP_USER_TIMEOUT.
	lostAfter = 10 * time.Second
)

// Network is TCP in memory. Writes block only on a Link with limited bandwidth.
type Network struct {
	mu          sync.Mutex // guards the network with its interfaces, listeners and connections
	listeners   map[string]*listener
	conns       map[*conn]bool
	cuts        map[*Route]bool
	links       map[*link]bool
	names       map[string]netip.Addr
	lookupTime  time.Duration
	dialed      int
	chosenPorts int

	SentBytes atomic.Int64 // on all connections
}

// Route reports whether a fault applies to the packets from one host to another.
type Route func(from, to string) bool

// NewNetwork returns a network without faults.
func NewNetwork() *Network {
	return &Network{listeners: map[string]*listener{}, conns: map[*conn]bool{}, cuts: map[*Route]bool{}, links: map[*link]bool{}, names: map[string]netip.Addr{}}
}

// Cut drops packets until heal is called.
func (n *Network) Cut(drops Route) (heal func()) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.cuts[&drops] = true
	return func() {
		n.mu.Lock()
		defer n.mu.Unlock()
		delete(n.cuts, &drops)
		for c := range n.conns {
			notify(c.wake)
		}
	}
}

// Flap cuts a route for the time down, heals it for the time up, and repeats that. When stop returns, the route works.
func (n *Network) Flap(drops Route, down, up time.Duration) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	var flapping sync.WaitGroup
	flapping.Go(func() {
		for ctx.Err() == nil {
			heal := n.Cut(drops)
			sleep.For(ctx, down)
			heal()
			sleep.For(ctx, up)
		}
	})
	return func() {
		cancel()
		flapping.Wait()
	}
}

// Connections returns the number of connections on a route that are open at both ends. The route begins at the host
// that has dialed.
func (n *Network) Connections(route Route) (count int) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for c := range n.conns {
		if c.dialed && !c.peer.closed && route(c.owner.host, c.peer.owner.host) {
			count++
		}
	}
	return count
}

func (n *Network) dropsLocked(from, to string) bool {
	for drops := range n.cuts {
		if from != to && (*drops)(from, to) {
			return true
		}
	}
	return false
}

// notify wakes the goroutine that waits for a channel of capacity 1.
func notify(wake chan struct{}) {
	select {
	case wake <- struct{}{}:
	default:
	}
}

// waitLocked releases the lock until wake is notified, or until a time that is not zero.
func (n *Network) waitLocked(wake chan struct{}, until time.Time) {
	n.mu.Unlock()
	defer n.mu.Lock()
	if until.IsZero() {
		<-wake
		return
	}
	timer := time.NewTimer(time.Until(until))
	defer timer.Stop()
	select {
	case <-wake:
	case <-timer.C:
	}
}

func passed(deadline time.Time) bool { return !deadline.IsZero() && !time.Now().Before(deadline) }
