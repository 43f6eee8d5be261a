// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package controller

import (
	"time"

	"github.com/goddard-mq/goddard/internal/observe/events"
)

const (
	// leadWait limits how long a leader that stops waits until another controller leads.
	leadWait = 300 * time.Millisecond
	// leadInterval is the time between two checks of whether another controller leads.
	leadInterval = 2 * time.Millisecond
)

// Leave passes the lead to another controller before this server stops. The others then need no election, during which
// they could not replace a master or change an in-sync set. Leave returns at once if this controller is not the leader,
// or if the others have no quorum without it. If the transfer fails, the others elect a leader after the stop.
func (c *Controller) Leave() {
	if c.leader() != c.view.id {
		return
	}
	began := make(chan bool, 1)
	c.consensus.tryCall(func() { began <- c.health.passLeadBeforeStop(time.Now()) })
	timeout := time.After(leadWait)
	for {
		select {
		case ok := <-began:
			if !ok {
				return
			}
		case <-time.After(leadInterval):
			if leader := c.leader(); leader != 0 && leader != c.view.id {
				return
			}
		case <-timeout:
			return
		}
	}
}

// leader returns the id of the leader, or 0 if none is known.
func (c *Controller) leader() uint64 {
	c.view.mu.Lock()
	defer c.view.mu.Unlock()
	return c.view.leader
}

// passLeadBeforeStop begins a transfer of the lead, and reports whether it has. It must run on the goroutine of
// consensus.
func (hg *healthGuard) passLeadBeforeStop(now time.Time) bool {
	hg.view.mu.Lock()
	defer hg.view.mu.Unlock()
	if hg.view.leader != hg.view.id || now.Sub(hg.transferred) < transferPause {
		return false
	}
	next := hg.successorLocked(now)
	if next == 0 {
		return false
	}
	hg.transferred = now
	hg.log.Info("this server stops, and passes on the lead of the controllers", "to", hg.outbox.addrOf(next),
		events.Leader.Attr())
	hg.consensus.node.TransferLeader(next)
	return true
}
