// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package controller

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/goddard-mq/goddard/internal/cluster/health"
	"github.com/goddard-mq/goddard/internal/cluster/lease"
	"github.com/goddard-mq/goddard/internal/cluster/reach"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// These constants set the timing of failovers.
const (
	// HeartbeatInterval is the time between two heartbeats of a broker.
	HeartbeatInterval = 250 * time.Millisecond
	// masterTimeout is the time without a heartbeat after which a broker counts as failed. A lower value would cause
	// needless switches of the master on an overloaded machine. Each switch stops writes for about 0.1 s.
	masterTimeout = 1250 * time.Millisecond
	// becomeTimeout is the time that an elected broker has to become the master. It also covers the time that a master
	// needs to resign, which is 3 s with a lease.
	becomeTimeout = 4 * time.Second
	// maxBecomeTimeout limits groupTime.allowed.
	maxBecomeTimeout = 32 * time.Second
	// firstElectionWait is how long the first election of a new group waits for more brokers to register.
	firstElectionWait = 3 * time.Second
	// latePause is the shortest pause of this process after which it cannot tell whether brokers have failed.
	latePause = 250 * time.Millisecond
)

// Heartbeat is what a broker reports about itself.
type Heartbeat struct {
	Registration int64
	Epoch        int32
	// IsMaster is true if the broker acts as the master in Epoch.
	IsMaster bool
	LogEnd   int64
	// FencedEpoch is the epoch in which the broker has stopped copying and acknowledging for good, or 0.
	FencedEpoch int32
	// LogEpoch is the epoch of the last record in the log. It is known if FencedEpoch or Registering is set.
	LogEpoch int32
	// Confirmed is the offset in the log up to which consumers can read messages.
	Confirmed int64
	// Priority ranks the brokers in an election. The lowest value is preferred.
	Priority int32
	// Full is true if the broker could not accept messages as the master, usually because its disk is full.
	Full bool
	// SinceResponse is the time since the broker last received a response from this controller.
	SinceResponse time.Duration
	// Timeout is the heartbeat timeout that a RocketMQ broker asks for. 0 means masterTimeout.
	Timeout time.Duration
	// Registering is true if this value stands for a registration, and not for a real heartbeat. The broker may not
	// have saved its id yet, and would get another id after a crash.
	Registering bool
	Health      health.Report
	Holdings    protocol.Holdings
	protocol.Formats
}

// Liveness stores the last heartbeat of each broker, and decides when a group needs another master. Every controller
// has its own Liveness, and brokers send heartbeats to all voters. A new leader therefore knows for how long each
// broker has been silent. No method reads the clock: the caller passes the time.
type Liveness struct {
	brokers map[brokerKey]*contact
	// groups holds the timers of each group. The key is the name of the group.
	groups map[string]*groupTime
	// last is the time of the last call of Check.
	last time.Time
	// began is the time since which this controller has run without a pause.
	began time.Time

	// masters counts the masters on each server. The key is the result of serverOf. Spread renews the counts.
	masters map[string]int
	// copying holds the ids of the servers with a broker that runs, but is not in sync. Spread renews the set.
	copying map[string]bool
	// successors holds, for each broker that would be a better master, the time since which that has been so. See
	// Spread.
	successors map[brokerKey]time.Time

	// verdict holds the health of each server. The key is the result of serverOf.
	verdict health.Verdict
	// judged is the time at which Judge last renewed verdict.
	judged time.Time
	// reach knows the broken links between the servers. It names a server as serverOf does.
	reach *reach.Map
	// lone holds the requests of masters to continue without followers, see Keep. The key is the name of the group.
	lone map[string]*loneMaster

	// placement is the last argument of Place. It may be nil.
	placement *Placement
	// placed holds the groups of placement. The key is the name of the group.
	placed map[string]*PlacedGroup
}

// brokerKey identifies a broker by the name of its group and by its id in that group.
type brokerKey struct {
	group string
	id    int64
}

// contact is what this controller knows about the present process of a broker.
type contact struct {
	Heartbeat
	// heard is the time from which the heartbeat timeout counts. Restart moves it forward.
	heard time.Time
	// answered is the time at which the last heartbeat arrived. Unlike heard, it is never moved.
	answered time.Time
	// sent is the earliest time at which the broker can have sent the last heartbeat. It is zero if that is unknown.
	sent time.Time
	// assumed is true if no heartbeat has arrived yet. heard is then the time at which this controller began to wait.
	assumed bool
	// ended is the time at which the broker's port refused a connection, which shows that the process has ended. It is
	// zero until then.
	ended time.Time
	// stopped is true if the broker has announced that it is shutting down.
	stopped bool
	// ledEpoch is the last epoch in which the broker has reported that it acts as the master, or 0.
	ledEpoch int32
	// confirmedBefore is the value of Confirmed in the previous heartbeat.
	confirmedBefore int64
	// lastCopy is true if another in-sync replica lacked old messages of this broker when the broker last ran.
	lastCopy bool
	// waived is the offset below which an operator has given up the messages that only this broker has.
	waived int64
}

// groupTime holds the timers of a group. They begin again whenever the epoch or the master changes.
type groupTime struct {
	epoch  int32
	master int64
	// since is the time at which the master last reported that it acts as the master. Until the first such report, it
	// is the time at which this controller first saw the epoch.
	since time.Time
	// allowed is how long the master may fail to act as the master. It doubles whenever an elected broker has been too
	// slow, until one succeeds. The cause is often the same at all brokers, such as a backlog of changes on a busy
	// machine. With a fixed time, each would be replaced just before it is ready.
	allowed time.Duration
	// acted is true once the master has acted as the master, and tooSlow if it has not done so in time.
	acted, tooSlow bool

	// began is the time from which lease and ending are measured.
	began time.Time
	// lease is the lease that the leader has granted to the master.
	lease lease.Lease
	// ending is valid while the master's lease must not be extended, because another master is to be elected.
	ending lease.Lease

	// fittest is the last time at which no follower was healthier than the master.
	fittest time.Time
	// healthSwitch is the last result of planHealthSwitch: the switch to a healthier master, or nil.
	healthSwitch *Handover
}

// NewLiveness returns a Liveness that has not heard of any broker.
func NewLiveness() *Liveness {
	return &Liveness{
		brokers:    map[brokerKey]*contact{},
		groups:     map[string]*groupTime{},
		masters:    map[string]int{},
		copying:    map[string]bool{},
		successors: map[brokerKey]time.Time{},
		lone:       map[string]*loneMaster{},
		reach:      reach.New(""),
	}
}

// Heard stores a heartbeat of the registered process of a broker. A registration also counts as a heartbeat.
func (l *Liveness) Heard(now time.Time, group string, id int64, h Heartbeat) {
	key := brokerKey{group, id}
	c := &contact{Heartbeat: h, heard: now, answered: now}
	if last := l.brokers[key]; last != nil && last.Registration == h.Registration && !last.answered.IsZero() {
		// The broker sent this heartbeat SinceResponse after it received the response to the previous heartbeat. If the
		// sum lies in the future, that response was lost, and the earlier estimate still holds.
		c.sent = last.answered.Add(h.SinceResponse)
		if c.sent.After(now) {
			c.sent = last.sent
		}
		c.stopped = last.stopped
		c.confirmedBefore = last.Confirmed
		c.lastCopy = last.lastCopy
		c.waived = last.waived
		c.ledEpoch = last.ledEpoch
	}
	if h.IsMaster {
		c.ledEpoch = h.Epoch
	}
	l.brokers[key] = c
}

// LostData checks whether a broker that registers has lost confirmed messages. It returns the reason if the broker's
// log, which ends at logEnd, is too short, and otherwise "". This detects a broker that was restored from a backup that
// was made while its last registered process ran.
func (l *Liveness) LostData(group string, id, logEnd int64) protocol.Suspicion {
	if c := l.brokers[brokerKey{group, id}]; c != nil && c.Confirmed > logEnd {
		return protocol.SuspectShortLog(logEnd, c.Confirmed)
	}
	return ""
}

// Ended records that the process of a broker has ended.
func (l *Liveness) Ended(now time.Time, group string, id, registration int64) {
	if c := l.brokers[brokerKey{group, id}]; c != nil && c.Registration == registration {
		c.ended = now
	}
}

// Stops records that a broker has announced that it is shutting down.
func (l *Liveness) Stops(now time.Time, g *Group, r *Replica) { l.contactOf(now, g, r).stopped = true }

// stopRank returns 1 if the broker has announced that it is shutting down, and otherwise 0.
func (c *contact) stopRank() int {
	if c.stopped {
		return 1
	}
	return 0
}

// contactOf returns what is known about the present process of a broker. If that process has not been heard of, its
// heartbeat timeout begins now.
func (l *Liveness) contactOf(now time.Time, g *Group, r *Replica) *contact {
	key := brokerKey{g.Name, r.ID}
	c := l.brokers[key]
	// An entry with another registration number belongs to an earlier process, or to a group that was removed.
	if c == nil || c.Registration != r.Registration {
		c = &contact{
			Heartbeat: Heartbeat{Registration: r.Registration, Epoch: r.Epoch, LogEnd: r.LogEnd},
			heard:     now,
			assumed:   true,
		}
		l.brokers[key] = c
	}
	return c
}

// Alive reports whether a broker counts as running: its heartbeats arrive in time, and it receives the responses.
func (l *Liveness) Alive(now time.Time, g *Group, r *Replica) bool { return l.fault(now, g, r) == "" }

// fault returns the reason why a broker counts as failed, or "" if the broker is alive.
func (l *Liveness) fault(now time.Time, g *Group, r *Replica) string {
	c := l.contactOf(now, g, r)
	timeout := cmp.Or(c.Timeout, masterTimeout)
	switch silent := now.Sub(c.heard); {
	case !c.ended.IsZero():
		return "its process has ended"
	case silent > timeout:
		// The text must not contain the measured time, because every new text is logged.
		return fmt.Sprintf("no heartbeat for more than %d ms", timeout.Milliseconds())
	case c.SinceResponse > timeout && now.Sub(l.began) > timeout:
		return fmt.Sprintf("it has received no response for more than %d ms", timeout.Milliseconds())
	}
	return ""
}

// Check detects pauses of this process. It must be called once per interval, before NeedsMaster.
//
// A late call means that the process was paused, and has neither read nor answered the heartbeats that arrived. Running
// brokers would look as if they had failed, so Check then restarts all timeouts.
func (l *Liveness) Check(now time.Time, interval time.Duration) {
	if now.Sub(l.last) > interval+latePause {
		l.Restart(now)
	}
	l.last = now
}

// Restart restarts all timeouts, as if every broker had just sent a heartbeat.
func (l *Liveness) Restart(now time.Time) {
	for _, c := range l.brokers {
		c.heard = now
	}
	for _, g := range l.groups {
		g.since = now
	}
	clear(l.successors)
	clear(l.lone)
	l.began = now
}

// Leads resets the timers of all groups. It is called when the leader has changed, because the previous leader may have
// extended the leases of masters until now.
func (l *Liveness) Leads() { clear(l.groups) }

// timeOf returns the timers of a group. If the epoch or the master has changed, it starts new timers, and assumes that
// the master has just been granted a lease.
func (l *Liveness) timeOf(now time.Time, g *Group) *groupTime {
	t := l.groups[g.Name]
	if t == nil || t.epoch != g.Epoch || t.master != g.Master {
		t = &groupTime{epoch: g.Epoch, master: g.Master, since: now, allowed: t.allowedNext(), began: now, fittest: now}
		t.lease.Extend(0, lease.Granted)
		l.groups[g.Name] = t
	}
	return t
}

// allowedNext returns the value of allowed for the next master. t may be nil.
func (t *groupTime) allowedNext() time.Duration {
	switch {
	case t == nil || t.acted:
		return becomeTimeout
	case t.tooSlow:
		return min(2*t.allowed, maxBecomeTimeout)
	}
	return t.allowed
}

// ExtendLease extends the lease of a broker whose heartbeat is being answered. It returns false if the broker is not
// the master, or if another master is to be elected.
func (l *Liveness) ExtendLease(now time.Time, g *Group, id int64) bool {
	t := l.timeOf(now, g)
	at := now.Sub(t.began)
	if id != g.Master || t.ending.Valid(at) {
		return false
	}
	t.lease.Extend(at, lease.Granted)
	return true
}

// EndLease reports whether the lease of a group's master has ended, so that another master can be elected. It also
// keeps the lease from being extended for a while. After the result false, the caller must call EndLease again within
// lease.Granted.
func (l *Liveness) EndLease(now time.Time, g *Group) bool {
	if !g.masterUsesLease() || !l.contactOf(now, g, g.Replica(g.Master)).ended.IsZero() {
		return true
	}
	t := l.timeOf(now, g)
	at := now.Sub(t.began)
	t.ending.Extend(at, 2*lease.Granted)
	return !t.lease.Valid(at)
}

// KnowsLogEnds reports whether the length of each candidate's log is known. That is so when all live members of the
// in-sync set have sent a heartbeat after the old master acknowledged its last message. A master with a lease
// acknowledges messages that some members lack, so the member with the longest log has to be elected. The caller must
// wait until EndLease has returned true.
func (l *Liveness) KnowsLogEnds(now time.Time, g *Group) bool {
	if !g.usesLeases() {
		return true
	}
	t := l.timeOf(now, g)
	// last is the latest time at which the old master can have acknowledged a message. If the group has no master, the
	// master's process was restarted before the timers began.
	last := t.began
	if master := g.Replica(g.Master); master != nil {
		last = l.contactOf(now, g, master).ended
		if last.IsZero() {
			last = t.began.Add(t.lease.End())
		}
	}
	return !slices.ContainsFunc(g.Replicas, func(r *Replica) bool {
		return r.Lease && r.ID != g.Master && g.IsInSync(r.ID) && r.Suspect == "" && l.Alive(now, g, r) &&
			!l.contactOf(now, g, r).sent.After(last)
	})
}

// CanReplace reports whether the broker with the given id has every message that the running master has acknowledged
// under its lease. The caller must wait until EndLease has returned true.
func (l *Liveness) CanReplace(now time.Time, g *Group, id int64) bool {
	master := g.Replica(g.Master)
	if !g.masterUsesLease() || !l.Alive(now, g, master) {
		return true
	}
	t := l.timeOf(now, g)
	old := l.contactOf(now, g, master)
	return old.sent.After(t.began.Add(t.lease.End())) && l.contactOf(now, g, g.Replica(id)).LogEnd >= old.Confirmed
}

// masterRestarted is a reason for an election.
const masterRestarted = "the process of the master was restarted"

// NeedsMaster returns the reason why a group needs an election, or "" if it needs none. except is the id of a broker
// that should not be elected, or 0. nodes is the number of servers that may have a broker of the group.
func (l *Liveness) NeedsMaster(now time.Time, g *Group, nodes int) (why string, except int64) {
	t := l.timeOf(now, g)
	if g.Epoch == 0 {
		registering := slices.ContainsFunc(g.Replicas, func(r *Replica) bool {
			return l.contactOf(now, g, r).Registering
		})
		if (len(g.Replicas) < nodes || registering) && now.Sub(t.since) < firstElectionWait {
			return "", 0
		}
		return "the group is new", 0
	}
	if g.Fence != nil {
		return g.Fence.Reason, g.Fence.Except
	}
	r := g.Replica(g.Master)
	if r == nil {
		return masterRestarted, 0
	}
	if fault := l.fault(now, g, r); fault != "" {
		if l.contactOf(now, g, r).stopped {
			return fmt.Sprintf("master %d (%s) was stopped", g.Master, r.Addr), 0
		}
		return fmt.Sprintf("master %d (%s) has failed: %s", g.Master, r.Addr, fault), 0
	}
	if c := l.contactOf(now, g, r); c.IsMaster && c.Epoch == g.Epoch {
		t.since = now
		t.acted = true
		t.allowed = becomeTimeout
	} else if now.Sub(t.since) > l.allowedFor(now, g, r) {
		t.since = now
		t.tooSlow = true
		return fmt.Sprintf("broker %d (%s) does not act as the master", g.Master, r.Addr), g.Master
	}
	if g.MaxEpoch > g.Epoch {
		return fmt.Sprintf("a broker brought epoch %d along", g.MaxEpoch), 0
	}
	return "", 0
}

// allowedFor returns how long the master of a group may fail to act as the master. A broker that is still taking over
// gets the longest time if it has no rival. It would only be elected again, and would then have to open its store
// again and start over.
func (l *Liveness) allowedFor(now time.Time, g *Group, master *Replica) time.Duration {
	hasRival := slices.ContainsFunc(g.Replicas, func(r *Replica) bool {
		return r != master && g.IsInSync(r.ID) && l.Alive(now, g, r)
	})
	c := l.contactOf(now, g, master)
	takingOver := !c.IsMaster && c.ledEpoch != g.Epoch
	if takingOver && !hasRival {
		return maxBecomeTimeout
	}
	return l.timeOf(now, g).allowed
}

// ElectionError is the error if no broker of a group can be elected.
type ElectionError struct {
	Group string
	Why   string
	// Stopped is true if the group has only one broker, and that broker was shut down. This is not a fault.
	Stopped bool
	// Pending is true if running brokers are about to report their logs, so that an election may soon be possible.
	Pending bool
}

// Error returns the name of the group and the reason.
func (e *ElectionError) Error() string {
	return fmt.Sprintf("no master can be elected in group %s: %s", e.Group, e.Why)
}

// Elect is like Choose, but falls back to the broker except if there is no other candidate. That broker has failed to
// become the master, but may succeed in a new epoch.
func (l *Liveness) Elect(now time.Time, g *Group, except int64) (*Elect, error) {
	e, err := l.Choose(now, g, except)
	if err != nil && except != 0 {
		e, err = l.Choose(now, g, 0)
	}
	if err == nil && e.Fence == nil {
		// Count the new master at once, because other groups may need a master in the same round.
		l.masters[serverOf(g.Replica(e.Master))]++
	}
	return e, err
}

// Choose returns the event that elects the best live member of the in-sync set as the master. except is the id of a
// broker that must not be elected, or 0. startingSet decides which of the other live members stay in the in-sync set.
// If members may lack acknowledged messages, the event is the next step of chooseByMajority. The error is an
// *ElectionError.
func (l *Liveness) Choose(now time.Time, g *Group, except int64) (*Elect, error) {
	if g.Epoch == 0 {
		return l.chooseFirst(now, g)
	}
	var live []*Replica
	var missing, stopped []string
	for _, r := range g.Replicas {
		switch fault := l.fault(now, g, r); {
		case !g.IsInSync(r.ID):
		case r.Suspect == "" && l.contactOf(now, g, r).stopped && (fault != "" || r.ID == except):
			stopped = append(stopped, fmt.Sprintf("broker %d (%s)", r.ID, r.Addr))
		case r.Suspect != "":
			missing = append(missing,
				fmt.Sprintf("broker %d (%s) may have lost messages: %s, its log ends at %d in epoch %d", r.ID, r.Addr,
					r.Suspect, r.LogEnd, r.Epoch))
		case fault != "":
			missing = append(missing, fmt.Sprintf("broker %d (%s): %s", r.ID, r.Addr, fault))
		default:
			live = append(live, r)
		}
	}
	if g.laggards() > 0 {
		return l.chooseByMajority(now, g, live, except)
	}
	best := l.best(now, g, live, except)
	if best == nil {
		if e := cmp.Or(l.allLostMemory(now, g), l.damagedAlone(now, g)); e != nil {
			return e, nil
		}
		if len(stopped) > 0 {
			return nil, &ElectionError{
				Group:   g.Name,
				Stopped: len(g.Replicas) == 1,
				Why:     strings.Join(stopped, ", ") + " has all messages, and was stopped. Start it again",
			}
		}
		return nil, &ElectionError{Group: g.Name, Why: fmt.Sprintf(
			"only these brokers have all messages, and none can be master: %v. If they do not come back, "+
				"'goddard cluster elect %s --lossy' shows what another broker lacks, and makes it the master",
			missing, g.Name)}
	}
	return &Elect{Group: g.Name, Epoch: g.Epoch, Master: best.ID, InSync: l.startingSet(now, g, best, live)}, nil
}

// best returns the best master among the brokers in from, leaving out the broker except. It returns nil if none
// remains. The criteria are, in this order:
//
//  1. A heartbeat of the broker has arrived.
//  2. The broker ranks first in compareCandidates.
//  3. The placement prefers the broker.
//  4. The broker's server has the fewest masters.
//  5. The broker has the lowest id.
func (l *Liveness) best(now time.Time, g *Group, from []*Replica, except int64) *Replica {
	from = slices.DeleteFunc(slices.Clone(from), func(r *Replica) bool { return r.ID == except })
	if len(from) == 0 {
		return nil
	}
	return slices.MinFunc(from, func(a, b *Replica) int {
		x, y := l.contactOf(now, g, a), l.contactOf(now, g, b)
		if x.assumed != y.assumed {
			if y.assumed {
				return -1
			}
			return 1
		}
		return cmp.Or(
			l.compareCandidates(now, g, a, b),
			cmp.Compare(l.preference(g, a), l.preference(g, b)),
			cmp.Compare(l.masters[serverOf(a)], l.masters[serverOf(b)]),
			cmp.Compare(a.ID, b.ID),
		)
	})
}

// chooseFirst returns the event that elects the first master of a group.
//
// A broker may already have messages, for example because it ran alone before. It would lose them as a follower,
// because a follower must copy the master's log. So if exactly one broker has messages, that broker is elected. If
// several have messages, an operator has to decide, because the messages may differ.
func (l *Liveness) chooseFirst(now time.Time, g *Group) (*Elect, error) {
	var live, filled, held []*Replica
	holders := g.Holders
	if g.Origin != "" {
		holders = append(slices.Clone(holders), g.Origin)
	}
	// A server with messages may not have registered its broker yet, because the broker still recovers its log.
	if slices.ContainsFunc(holders, func(server string) bool { return !g.hasBrokerOf(server) }) {
		return nil, errHolderMissing(g)
	}
	for _, r := range g.Replicas {
		if r.Registration == 0 {
			continue
		}
		if r.LogEnd > 0 {
			filled = append(filled, r)
		}
		if slices.Contains(holders, r.Server) {
			held = append(held, r)
		}
		// Only a broker that has sent a heartbeat has surely saved its id. If a broker were elected and then lost its
		// id, the only member of the in-sync set would no longer exist.
		if c := l.contactOf(now, g, r); l.Alive(now, g, r) && !c.assumed && !c.Registering {
			live = append(live, r)
		}
	}
	// No broker has messages. A server that brought a store along is still preferred, because the store may have
	// topics.
	if len(filled) == 0 && len(held) > 0 {
		filled = held[:1]
	}
	switch {
	case len(filled) > 1:
		return nil, &ElectionError{Group: g.Name, Why: fmt.Sprintf(
			"brokers %v have messages, which may differ: 'goddard cluster elect %s' shows their logs, "+
				"and makes one of them the master with --id. Usually that is the one with the highest epoch and the "+
				"longest log", idsOf(filled), g.Name)}
	case len(filled) == 1 && !slices.Contains(live, filled[0]):
		return nil, &ElectionError{
			Group: g.Name,
			Why:   fmt.Sprintf("broker %d, the only one with messages, does not run", filled[0].ID),
		}
	case len(filled) == 1:
		live = filled
	case len(live) == 0:
		return nil, &ElectionError{Group: g.Name, Why: "no Goddard broker runs (RocketMQ brokers only copy messages)"}
	}
	return &Elect{Group: g.Name, Master: l.best(now, g, live, 0).ID}, nil
}

// allLostMemory handles a power cut that has hit all members of the in-sync set. With ASYNC_FLUSH, each of them may
// have lost confirmed messages that were not on disk yet. When all members run again, allLostMemory returns the event
// that elects the member with the longest log. In all other cases it returns nil.
//
// Even the longest log may be incomplete. An operator who chooses ASYNC_FLUSH accepts this loss.
func (l *Liveness) allLostMemory(now time.Time, g *Group) *Elect {
	var members []*Replica
	for _, id := range g.InSync {
		r := g.Replica(id)
		if r == nil || r.Suspect.Kind() != protocol.LostMemory || !l.Alive(now, g, r) {
			return nil
		}
		members = append(members, r)
	}
	if len(members) == 0 {
		return nil
	}
	best := slices.MaxFunc(members, func(a, b *Replica) int {
		return cmp.Or(cmp.Compare(a.Epoch, b.Epoch), cmp.Compare(a.LogEnd, b.LogEnd), cmp.Compare(b.ID, a.ID))
	})
	return &Elect{Group: g.Name, Epoch: g.Epoch, Master: best.ID, Lossy: true}
}

// damagedAlone handles a group that has only one broker, whose store is damaged. It returns the event that elects this
// broker. No other broker has the missing messages, so the broker continues without them, as it would without a
// controller. In all other cases damagedAlone returns nil.
func (l *Liveness) damagedAlone(now time.Time, g *Group) *Elect {
	if len(g.Replicas) != 1 {
		return nil
	}
	r := g.Replicas[0]
	if r.Suspect.Kind() != protocol.DamagedStore || !l.Alive(now, g, r) {
		return nil
	}
	return &Elect{Group: g.Name, Epoch: g.Epoch, Master: r.ID, Lossy: true}
}

// Force returns the event that elects a broker that an operator has chosen, although the broker may lack acknowledged
// messages. It returns an error if the master runs, or if an election without loss is possible.
func (l *Liveness) Force(now time.Time, g *Group, r *Replica) (*Elect, error) {
	if master := g.Replica(g.Master); master != nil && l.Alive(now, g, master) {
		return nil, protocol.Errorf(protocol.ControllerMasterStillExist,
			"broker %d (%s) is the master of group %s, and runs", master.ID, master.Addr, g.Name)
	}
	e, err := l.Choose(now, g, 0)
	if err == nil {
		return nil, protocol.Errorf(protocol.ControllerElectMasterFailed,
			"broker %d of group %s becomes the master now, without a forced election", e.Master, g.Name)
	}
	if refusal, ok := errors.AsType[*ElectionError](err); ok && refusal.Pending {
		return nil, protocol.Errorf(protocol.ControllerElectMasterFailed, "%v. Try again", err)
	}
	if l.contactOf(now, g, r).assumed {
		return nil, protocol.Errorf(protocol.ControllerElectMasterFailed,
			"broker %d of group %s has not sent a heartbeat yet", r.ID, g.Name)
	}
	return &Elect{Group: g.Name, Epoch: g.Epoch, Master: r.ID, Lossy: true}, nil
}

// idsOf returns the ids of the given brokers.
func idsOf(replicas []*Replica) []int64 {
	ids := make([]int64, len(replicas))
	for i, r := range replicas {
		ids[i] = r.ID
	}
	return ids
}
