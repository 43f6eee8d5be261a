// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package controller

// The in-sync set guarantees only the end of the log. This file compares what else the replicas have, for one rule: no
// planned step makes a less complete replica the master, or deletes the last copy of a message.
//
// The comparison uses heartbeats, so it only decides which events the leader proposes. It never affects how an event is
// applied.

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// missingData describes what one replica lacks of another. The text follows the name of the replica.
type missingData string

const (
	lacksNothing missingData = ""
	lacksLog     missingData = "lacks old messages that have not expired"
	lacksTier    missingData = "cannot read the tiered messages (check its tieredStoreURL)"
	lacksTables  missingData = "lacks topics, offsets or compacted messages"
	lacksReport  missingData = "has not been compared yet"
	lacksNewest  missingData = "is still copying acknowledged messages"
)

// lasts reports whether the missing data usually needs an operator.
func (s missingData) lasts() bool { return s == lacksLog || s == lacksTier }

func (s missingData) at(r *Replica) string { return fmt.Sprintf("broker %d (%s) %s", r.ID, r.Addr, s) }

// missingAt returns what r lacks of the data that other has last reported. Brokers of releases that report no
// holdings lack nothing, because a rolling upgrade has to switch masters.
func (l *Liveness) missingAt(now time.Time, g *Group, r, other *Replica) missingData {
	own, theirs := l.contactOf(now, g, r), l.contactOf(now, g, other)
	a, b := &own.Holdings, &theirs.Holdings
	// A log that ends before the other one begins is outdated as a whole.
	shorter := a.LogBegin > max(b.NeededFrom, theirs.waived) && a.LogBegin <= theirs.LogEnd
	if r.ID == g.Master && a.BeginIntended {
		shorter = false // The settings and limits of the master decide what the group keeps.
	}
	switch {
	case !b.Reported:
	case own.assumed || own.Registering:
		return lacksReport
	case !a.Reported:
	case shorter && b.Surveyed:
		return lacksLog
	case shorter:
		return lacksReport
	case a.TierReads < b.TierReads:
		return lacksTier
	case a.LacksTables && !b.LacksTables && other.ID == g.Master:
		return lacksTables
	}
	return lacksNothing
}

// canSucceed reports whether r has everything that the master of its group has. The group must have a master.
func (l *Liveness) canSucceed(now time.Time, g *Group, r *Replica) bool {
	return l.missingAt(now, g, r, g.Replica(g.Master)) == lacksNothing
}

// missingInGroup returns the data that r lacks for good, compared with each running replica and with the last copy.
func (l *Liveness) missingInGroup(now time.Time, g *Group, r *Replica) missingData {
	for _, other := range g.Replicas {
		if s := l.missingAt(now, g, r, other); s.lasts() && l.stillHolds(now, g, other, s) {
			return s
		}
	}
	return lacksNothing
}

// stillHolds reports whether data that only r has still counts. The report of a stopped broker gets older, while the others
// go on removing expired messages. So it counts only if the broker was the master, or had the last copy.
func (l *Liveness) stillHolds(now time.Time, g *Group, r *Replica, s missingData) bool {
	if r.ID == g.Master || l.Alive(now, g, r) {
		return true
	}
	return s == lacksLog && l.contactOf(now, g, r).lastCopy && g.successorOf(r) == nil
}

// compareHoldings returns a negative number if a is the more complete replica, and a positive number if b is. A replica
// that cannot store or read messages gains nothing from being more complete.
func (l *Liveness) compareHoldings(now time.Time, g *Group, a, b *Replica) (order int) {
	if l.missingAt(now, g, b, a).lasts() && l.handicapOf(now, g, a) != disabled {
		order--
	}
	if l.missingAt(now, g, a, b).lasts() && l.handicapOf(now, g, b) != disabled {
		order++
	}
	return order
}

// hasLastCopy reports whether each other in-sync replica lacks something that r has. The brokers in leaving do not
// count. The result is false if no such replica exists: State.remove refuses that case.
func (l *Liveness) hasLastCopy(now time.Time, g *Group, r *Replica, leaving ...int64) (last bool) {
	for _, other := range g.Replicas {
		if other == r || !g.IsInSync(other.ID) || other.Suspect != "" || slices.Contains(leaving, other.ID) {
			continue
		}
		if s := l.missingAt(now, g, other, r); s == lacksNothing || !l.stillHolds(now, g, r, s) {
			return false
		}
		last = true
	}
	return last
}

// noteLastCopies marks the running replicas that have old messages which another in-sync replica lacks. Such a replica
// may turn out to have the last copy after it has stopped.
func (l *Liveness) noteLastCopies(now time.Time, g *Group) {
	for _, r := range g.Replicas {
		if l.Alive(now, g, r) {
			l.contactOf(now, g, r).lastCopy = slices.ContainsFunc(g.Replicas, func(other *Replica) bool {
				return g.IsInSync(other.ID) && l.missingAt(now, g, other, r) == lacksLog
			})
		}
	}
}

// mayRelease reports whether a server may delete its replica of a group.
func (l *Liveness) mayRelease(now time.Time, g *Group, server string) bool {
	r := g.newestOn(server)
	if r == nil {
		return true
	}
	c := l.contactOf(now, g, r)
	reportIsDue := (c.assumed || c.Registering) && l.Alive(now, g, r)
	return !reportIsDue && !l.hasLastCopy(now, g, r)
}

// checkRemoval returns an error if an event would remove the last copy of messages from a group that continues.
func (v *view) checkRemoval(now time.Time, e *Remove) error {
	v.mu.Lock()
	defer v.mu.Unlock()
	g := v.state.Group(e.Group)
	if g == nil {
		return nil
	}
	for _, id := range e.IDs {
		if r := g.Replica(id); r != nil && id != g.Master && v.live.hasLastCopy(now, g, r, e.IDs...) {
			return protocol.Errorf(protocol.ControllerInvalidCleanBrokerMetadata,
				"broker %d (%s) has the last copy of some messages of group %s. Let it run, or give them up with "+
					"'goddard cluster elect %[3]s --id %d --accept-loss queues'", id, r.Addr, g.Name, g.Master)
		}
	}
	return nil
}

// waive gives up the old messages that r lacks. The returned function reverts that.
func (l *Liveness) waive(now time.Time, g *Group, r *Replica) (revert func()) {
	before := map[*contact]int64{}
	for _, other := range g.Replicas {
		c := l.contactOf(now, g, other)
		before[c] = c.waived
		c.waived = max(c.waived, l.contactOf(now, g, r).Holdings.LogBegin)
	}
	return func() {
		for c, waived := range before {
			c.waived = waived
		}
	}
}

// incompleteError refuses a planned switch to a less complete replica.
type incompleteError struct{ error }

func (e incompleteError) Unwrap() error { return e.error }

// checkSuccessor returns an incompleteError if r lacks something that the running master has.
func (l *Liveness) checkSuccessor(now time.Time, g *Group, r *Replica) error {
	master := g.Replica(g.Master)
	if master == nil || !l.Alive(now, g, master) {
		return nil
	}
	s := l.missingAt(now, g, r, master)
	if s == lacksNothing {
		return nil
	}
	remedy := "Choose another broker, or try again later"
	if s == lacksLog {
		remedy = fmt.Sprintf("To give them up, run 'goddard cluster elect %s --id %d --accept-loss queues'",
			g.Name, r.ID)
	}
	return incompleteError{protocol.Errorf(protocol.ControllerElectMasterFailed,
		"the master of group %s stays, because %s. %s", g.Name, s.at(r), remedy)}
}

// completeFollowers returns the electable followers that have everything that the master has.
func (l *Liveness) completeFollowers(now time.Time, g *Group) []*Replica {
	return slices.DeleteFunc(l.electable(now, g), func(r *Replica) bool { return !l.canSucceed(now, g, r) })
}

// succession returns whether the master of a group could be replaced without a loss of older data.
func (l *Liveness) succession(now time.Time, g *Group) protocol.Succession {
	master := g.Replica(g.Master)
	var lacks []string
	expected := false
	for _, r := range g.Replicas {
		if master == nil || r == master || r.Registration == 0 || !l.Alive(now, g, r) {
			continue
		}
		s := l.missingAt(now, g, r, master)
		if g.IsInSync(r.ID) {
			if s == lacksNothing {
				return protocol.Succession{}
			}
			lacks = append(lacks, s.at(r))
		}
		expected = expected || (s != lacksLog && !l.contactOf(now, g, r).stopped)
	}
	return protocol.Succession{Lack: strings.Join(lacks, ", "), Expected: expected && len(lacks) > 0}
}

// stopLagBytes and stopLagTime are the lags beyond which the followers of a master with a lease count as behind. A
// smaller lag is normal, and the master waits for it when it stops.
const (
	stopLagBytes = 1 << 20
	stopLagTime  = 500 * time.Millisecond
)

// successionForStop is like succession, but also reports followers that lag behind the acknowledged messages. It
// returns nil if nothing speaks against a stop of the master.
func (l *Liveness) successionForStop(now time.Time, g *Group) *protocol.Succession {
	if s := l.succession(now, g); s.Lack != "" {
		return &s
	}
	master := g.Replica(g.Master)
	if master == nil || !master.Lease {
		return nil
	}
	next := l.best(now, g, l.completeFollowers(now, g), 0)
	if next == nil {
		return nil
	}
	m := l.contactOf(now, g, master)
	end := l.contactOf(now, g, next).LogEnd
	slow := end < m.Confirmed && m.Health.LagMillis > stopLagTime.Milliseconds()
	// The follower's report can be older than the master's, so it is compared with the master's previous report.
	if slow || m.confirmedBefore-end > stopLagBytes {
		return &protocol.Succession{Lack: lacksNewest.at(next), Expected: true}
	}
	return nil
}
