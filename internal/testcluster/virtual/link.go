// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package virtual

import (
	"maps"
	"math/rand/v2"
	"time"
)

const (
	sendBufferBytes = 32 << 10 // a Write blocks while so much of its connection waits for a Link
	packetBytes     = 4 << 10

	// firstRetransmission is the time after which TCP sends a lost packet again. It doubles with each further loss.
	firstRetransmission = 200 * time.Millisecond
)

// Link is a slow or lossy part of the network.
type Link struct {
	Delay          time.Duration // of each packet, beside Latency
	BytesPerSecond int           // the connections that have data get equal shares; 0: unlimited
	// Loss is the share of the packets that are lost, below 1. As with TCP, a lost packet arrives late, and holds back
	// the packets behind it. A lost handshake is repeated after a second.
	Loss float64
}

type link struct {
	Link
	route   Route
	senders map[*conn]bool
	random  *rand.Rand // chooses the lost packets
}

// Slow sends the packets of a route through one Link, until restore is called. Packets within a host are not affected.
func (n *Network) Slow(route Route, properties Link) (restore func()) {
	n.mu.Lock()
	defer n.mu.Unlock()
	l := &link{properties, route, map[*conn]bool{}, rand.New(rand.NewPCG(1, 1))}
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
			delay += l.Delay + l.retransmissionTime()
		}
	}
	return delay
}

func (l *link) losesPacket() bool { return l.Loss > 0 && l.random.Float64() < l.Loss }

// retransmissionTime returns how long the next packet is held up because it is lost, perhaps several times.
func (l *link) retransmissionTime() (total time.Duration) {
	for pause := firstRetransmission; total < lostAfter && l.losesPacket(); pause *= 2 {
		total += pause
	}
	return total
}

// losesHandshakeLocked reports whether a Link loses the request for a connection between two hosts, or its answer.
func (n *Network) losesHandshakeLocked(from, to string) bool {
	if from == to {
		return false
	}
	for l := range n.links {
		if (l.route(from, to) && l.losesPacket()) || (l.route(to, from) && l.losesPacket()) {
			return true
		}
	}
	return false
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
