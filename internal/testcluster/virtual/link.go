// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package virtual

import (
	"maps"
	"time"
)

const (
	sendBufferBytes = 32 << 10 // a Write blocks while so much of its connection waits for a Link
	packetBytes     = 4 << 10
)

// Link is a slow part of the network.
type Link struct {
	Delay          time.Duration // of each packet, beside Latency
	BytesPerSecond int           // the connections that have data get equal shares; 0: unlimited
}

type link struct {
	Link
	route   Route
	senders map[*conn]bool
}

// Slow sends the packets of a route through one Link, until restore is called. Packets within a host are not affected.
func (n *Network) Slow(route Route, properties Link) (restore func()) {
	n.mu.Lock()
	defer n.mu.Unlock()
	l := &link{properties, route, map[*conn]bool{}}
	n.links[l] = true
	return func() {
		n.mu.Lock()
		defer n.mu.Unlock()
		delete(n.links, l)
	}
}

func (l *link) carries(c *conn) bool {
	from, to := c.owner.host, c.peer.owner.host
	return from != to && l.route(from, to)
}

// delayLocked returns how long a packet takes to the peer.
func (c *conn) delayLocked() time.Duration {
	delay := Latency
	for l := range c.owner.links {
		if l.carries(c) {
			delay += l.Delay
		}
	}
	return delay
}

// bandwidthLocked counts the connection as a sender, and returns its bytes per second; 0: unlimited.
func (c *conn) bandwidthLocked() (rate int) {
	for l := range c.owner.links {
		if l.BytesPerSecond == 0 || !l.carries(c) {
			continue
		}
		maps.DeleteFunc(l.senders, func(other *conn, _ bool) bool { return !other.sentAt.After(time.Now()) })
		l.senders[c] = true
		if share := max(l.BytesPerSecond/len(l.senders), 1); rate == 0 || share < rate {
			rate = share
		}
	}
	return rate
}

func transferTime(bytes, rate int) time.Duration {
	if rate == 0 {
		return 0
	}
	return time.Duration(bytes) * time.Second / time.Duration(rate)
}

func later(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}
