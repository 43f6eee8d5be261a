// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package admission

import "time"

const (
	// isolationLimit is how long an isolated server keeps a connection. After the close, a load balancer or the
	// client's list of addresses takes the client to another server. New connections are served for the same time,
	// because the other servers may have failed.
	isolationLimit = 10 * time.Second

	// partialLimit replaces isolationLimit at a server that reaches some working masters. Such a server cannot know
	// whether the others have failed or work behind a partition, so its clients try another server from time to time.
	partialLimit = time.Minute

	// slowLinkLimit is how long a server with a slow link keeps its connections. By then, a load balancer has noticed
	// the fault. Clients that connect later may stay: they may have no better server, or be at the same distant site.
	slowLinkLimit = 30 * time.Second
)

// Contact is how much of its cluster a server can offer to clients.
type Contact int32

// These are the degrees of contact.
const (
	Isolated Contact = iota // The server is cut off from the controllers' leader, or no master works.
	Partial                 // The server reaches only some of the masters.
	Full                    // The server serves all broker groups, or no other server does better.
)

// Eviction decides which connections a server closes, so that their clients move to a healthy server.
type Eviction struct {
	lastContact time.Time // when the server last had full contact
	lastFast    time.Time // when the link of the server was last not slow
}

// NewEviction returns the Eviction of a server that is healthy at the time now.
func NewEviction(now time.Time) *Eviction {
	return &Eviction{lastContact: now, lastFast: now}
}

// Update records the health of the server, and returns a time: the server must close the connections that were opened
// before that time. The zero time means that all connections stay. The caller calls Update about once a second.
func (e *Eviction) Update(now time.Time, contact Contact, slowLink bool) (openedBefore time.Time) {
	if contact == Full {
		e.lastContact = now
	}
	if !slowLink {
		e.lastFast = now
	}
	limit := isolationLimit
	if contact == Partial {
		limit = partialLimit
	}
	switch {
	case now.Sub(e.lastContact) >= limit:
		return now.Add(-limit)
	case now.Sub(e.lastFast) >= slowLinkLimit:
		return e.lastFast.Add(slowLinkLimit)
	}
	return time.Time{}
}
