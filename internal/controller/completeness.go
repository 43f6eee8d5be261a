// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package controller

// The in-sync set guarantees only the end of the log. This file compares what else the replicas have, for one rule: no
// planned step makes a less complete replica the master, or deletes the last copy of a message.
//
// The comparison uses heartbeats, so it only decides which events the leader proposes. It never affects how an event is
// applied. A stopped broker sends no heartbeats to a controller that has restarted, so Replica.Keeps stands in for them.

import (
	"fmt"
	"math"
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

// heldData is the data of a replica that the other replicas should have, too.
type heldData struct {
	protocol.Holdings
	logEnd   int64
	isMaster bool
}

// heldBy returns what r has last reported, without the messages that an operator has given up.
func (l *Liveness) heldBy(now time.Time, g *Group, r *Replica) heldData {
	c := l.contactOf(now, g, r)
	held := heldData{Holdings: c.Holdings, logEnd: c.LogEnd, isMaster: r.ID == g.Master}
	held.NeededFrom = max(held.NeededFrom, c.waived)
	if r.Keeps != nil && !(held.Surveyed && l.Alive(now, g, r)) {
		return held.assumeFrom(*r.Keeps)
	}
	return held
}

// assumeFrom returns the data of a broker without a current report, whose log is needed from an offset on.
func (held heldData) assumeFrom(offset int64) heldData {
	if !held.Reported {
		held.logEnd = math.MaxInt64
	}
	held.Reported = true
	held.Surveyed = true
	held.NeededFrom = max(held.NeededFrom, offset)
	return held
}

// missingAt returns what r lacks of the data of other.
func (l *Liveness) missingAt(now time.Time, g *Group, r, other *Replica) missingData {
	return l.missingOf(now, g, r, l.heldBy(now, g, other))
}

// missingOf returns what r lacks of the data b. Brokers of releases that report no holdings lack nothing, because a
// rolling upgrade has to switch masters.
func (l *Liveness) missingOf(now time.Time, g *Group, r *Replica, b heldData) missingData {
	own := l.contactOf(now, g, r)
	a := &own.Holdings
	// A log that ends before the other one begins is outdated as a whole.
	shorter := a.LogBegin > b.NeededFrom && a.LogBegin <= b.logEnd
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
	case a.LacksTables && !b.LacksTables && b.isMaster:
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
	marked := l.contactOf(now, g, r).lastCopy || r.Keeps != nil
	return (s == lacksLog || s == lacksReport) && marked && g.successorOf(r) == nil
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
	held := l.heldBy(now, g, r)
	for _, other := range g.Replicas {
		if other == r || !g.IsInSync(other.ID) || other.Suspect != "" || slices.Contains(leaving, other.ID) {
			continue
		}
		s := l.missingOf(now, g, other, held)
		if s == lacksNothing || !l.stillHolds(now, g, r, s) {
			return false
		}
		last = true
	}
	return last
}

// keptFrom returns the value that Replica.Keeps should have. keeps is false if the field should be nil.
func (l *Liveness) keptFrom(now time.Time, g *Group, r *Replica) (from int64, keeps bool) {
	c := l.contactOf(now, g, r)
	keeps = c.lastCopy
	if r.Keeps != nil && !keeps {
		// Only a comparison of current reports shows that the others have the messages again, or that they have expired.
		keeps = !l.Alive(now, g, r) || !c.Holdings.Surveyed || l.isLackedInSync(now, g, r, lacksReport) ||
			l.isLackedInSync(now, g, r, lacksLog)
	}
	return l.heldBy(now, g, r).NeededFrom, keeps
}

// isLackedInSync reports whether the comparison of some in-sync replica with r has the result s.
func (l *Liveness) isLackedInSync(now time.Time, g *Group, r *Replica, s missingData) bool {
	return slices.ContainsFunc(g.Replicas, func(other *Replica) bool {
		return g.IsInSync(other.ID) && l.missingAt(now, g, other, r) == s
	})
}

// noteLastCopies marks the running replicas that have old messages which another in-sync replica lacks. Such a replica
// may turn out to have the last copy after it has stopped.
func (l *Liveness) noteLastCopies(now time.Time, g *Group) {
	for _, r := range g.Replicas {
		if l.Alive(now, g, r) {
			l.contactOf(now, g, r).lastCopy = l.isLackedInSync(now, g, r, lacksLog)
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

// stopLagBytes and stopLagTime are the lags beyond which the followers count as behind, if sends do not wait for them
// all. A smaller lag is normal, and the master waits for it when it stops.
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
	if !g.masterUsesLease() && (master == nil || g.laggards() == 0) {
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
