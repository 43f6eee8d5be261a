// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package controller

import (
	"slices"
	"time"
)

// exitWatcher reacts when the process of another server has ended, without waiting for a timeout. The brokers of that
// process count as failed at once. If the process was the leader, the other controllers start an election.
type exitWatcher struct {
	view      *view
	consensus *consensus
}

// takeOverDelay is the time that the voter with the lowest id has to become leader before the next one tries.
const takeOverDelay = 100 * time.Millisecond

// ended is called when a server's port refuses connections, which is taken to mean that its process has ended. If that
// server was the leader, the other controllers start an election at once, the lowest id first. Waiting for raft's
// timeout would take up to a second.
func (w *exitWatcher) ended(addr string) {
	w.view.mu.Lock()
	for _, g := range w.view.state.Groups {
		for _, r := range g.Replicas {
			if r.Addr == addr {
				w.view.live.Ended(time.Now(), g.Name, r.ID, r.Registration)
			}
		}
	}
	leader, rank := w.view.leader, 0
	i := slices.IndexFunc(w.view.state.Nodes, func(n Node) bool {
		return n.ID == leader && w.view.addrOfNode(n) == addr
	})
	if i >= 0 {
		for _, n := range w.view.state.Nodes {
			if n.ID != leader && n.ID < w.view.id {
				rank++
			}
		}
	}
	w.view.mu.Unlock()
	if i < 0 {
		w.consensus.call(func() {}) // the leader looks at the groups after each call
		return
	}
	// The voter with the lowest id starts an election. Others do so if that has not led to a leader.
	time.AfterFunc(time.Duration(rank)*takeOverDelay, func() {
		w.consensus.call(func() {
			if w.consensus.leader == leader {
				w.consensus.takeOver()
			}
		})
	})
}
