// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package watch

// Each server has a console, and each console asks all brokers. That work would grow with the square of the servers. So
// in a large cluster, a console that nobody uses rests between its rounds, and holds no connections meanwhile.

import (
	"context"
	"time"
)

// groupsPerInterval is the number of broker groups for which an unused console waits one interval between two rounds.
const groupsPerInterval = 3

// restIntervals returns the number of intervals from one round of an unused console to the next.
func restIntervals(snaps []*Snapshot) int {
	groups := 0
	for _, s := range snaps {
		groups += len(s.Masters())
	}
	return min(max((groups+groupsPerInterval-1)/groupsPerInterval, 1), slowRounds)
}

// watchedLocked reports whether a request has read a snapshot lately.
func (w *Watcher) watchedLocked() bool { return time.Since(w.read) < slowRounds*w.Interval }

// rest is called after a round. If the console is unused and the cluster is large, it closes the connections, and waits
// until the next round is due or a request needs it. It reports whether it has rested.
func (w *Watcher) rest(ctx context.Context) bool {
	w.mu.Lock()
	intervals := restIntervals(w.snaps)
	rests := intervals > 1 && !w.watchedLocked()
	w.resting = rests
	w.mu.Unlock()
	for _, c := range w.clusters {
		c.restedSince = time.Time{}
		if rests && c.Last != nil {
			c.restedSince = c.Last.At
		}
	}
	if !rests {
		return false
	}
	w.admin.Disconnect()
	select {
	case <-ctx.Done():
	case <-w.again:
	case <-time.After(time.Duration(intervals) * w.Interval):
	}
	return true
}
