// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package controller

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/goddard-mq/goddard/internal/cluster/health"
	"github.com/goddard-mq/goddard/internal/cluster/lease"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Timeouts of brokers. A lower masterTimeout would cause needless switches when a machine is overloaded; each costs about
// 0.1 s without writes.
const (
	HeartbeatInterval = 250 * time.Millisecond  // of brokers
	masterTimeout     = 1250 * time.Millisecond // without a heartbeat
	becomeTimeout     = 4 * time.Second         // for an elected broker to become master, or for a master to resign (3 s with a lease)
	firstElectionWait = 3 * time.Second         // for further brokers of a new group
	latePause         = 250 * time.Millisecond  // of this process, after which it cannot judge others
)

// Heartbeat is what a broker reports about itself.
type Heartbeat struct {
	Registration  int64
	Epoch         int32
	IsMaster      bool // of Epoch
	LogEnd        int64
	Confirmed     int64         // end of the messages that consumers can read
	Priority      int32         // the lowest is preferred as master
	Full          bool          // it cannot accept messages as master, mostly because its disk is full
	SinceResponse time.Duration // since the broker has received a response from this controller
	Timeout       time.Duration // of a RocketMQ broker; 0: masterTimeout
	Registering   bool          // this stands for a registration: the broker may not have saved its id yet, and would get another id after a crash
	Health        health.Report
	protocol.Formats
}

// Liveness stores when each broker was last heard of, and decides when a group needs another master. Each voter has one,
// because brokers send heartbeats to all of them. So a new leader knows for how long each broker has been silent. The time
// is a parameter of all methods.
type Liveness struct {
	brokers map[brokerKey]*contact
	groups  map[string]*groupTime
	last    time.Time // of the last Check
	began   time.Time // since then this controller has responded without a pause

	masters    map[string]int          // number of groups whose master runs on a server, see Spread
	copying    map[string]bool         // ids of the servers with a broker that runs, but is not in sync; likewise
	successors map[brokerKey]time.Time // since when Spread has wanted a broker as the master

	verdict health.Verdict // by serverOf, see Judge
	judged  time.Time
	lone    map[string]*loneMaster // by group, see Keep

	placement *Placement              // see Place
	placed    map[string]*PlacedGroup // its groups by name
}

type brokerKey struct {
	group string
	id    int64
}

// contact is what is known of a broker process.
type contact struct {
	Heartbeat
	heard    time.Time
	answered time.Time // when the heartbeat arrived. Unlike heard, it does not change later
	sent     time.Time // the heartbeat was sent then or later; zero: unknown
	assumed  bool      // nothing was received yet: heard is when this controller began to wait
	ended    time.Time // then the process had ended: its port refuses connections; zero: it has not
	stopped  bool      // it has announced that it stops
}

// groupTime contains the times at which a group was first seen in its present epoch.
type groupTime struct {
	epoch  int32
	master int64
	since  time.Time // or when the master was last known to act as such

	began  time.Time   // the times of leases are counted from here
	lease  lease.Lease // of the master
	ending lease.Lease // the lease is not extended until then, because another master is to be elected

	fittest time.Time // when there was no healthier broker than the master
	relief  *Handover // the last result of relieve
}

// NewLiveness returns a Liveness that has not heard of any broker.
func NewLiveness() *Liveness {
	return &Liveness{brokers: map[brokerKey]*contact{}, groups: map[string]*groupTime{}, masters: map[string]int{}, copying: map[string]bool{}, successors: map[brokerKey]time.Time{}, lone: map[string]*loneMaster{}}
}

// Heard stores a heartbeat of the registered process. A registration counts as one.
func (l *Liveness) Heard(now time.Time, group string, id int64, h Heartbeat) {
	key := brokerKey{group, id}
	c := &contact{Heartbeat: h, heard: now, answered: now}
	if last := l.brokers[key]; last != nil && last.Registration == h.Registration && !last.answered.IsZero() {
		// It was sent SinceResponse after the response to the last one has arrived. If that is in the future, the response was lost.
		if c.sent = last.answered.Add(h.SinceResponse); c.sent.After(now) {
			c.sent = last.sent
		}
		c.stopped = last.stopped
	}
	l.brokers[key] = c
}

// LostData returns why a broker that registers with the given end of its log must have lost confirmed messages, or "". This detects a
// backup of the disk that was made while the last registered process ran.
func (l *Liveness) LostData(group string, id, logEnd int64) string {
	if c := l.brokers[brokerKey{group, id}]; c != nil && c.Confirmed > logEnd {
		return fmt.Sprintf("its log ends at %d, but messages up to %d were confirmed", logEnd, c.Confirmed)
	}
	return ""
}

// Ended stores that the process of a broker has ended.
func (l *Liveness) Ended(now time.Time, group string, id, registration int64) {
	if c := l.brokers[brokerKey{group, id}]; c != nil && c.Registration == registration {
		c.ended = now
	}
}

// Stops stores that the process of a broker is about to end, because somebody stops it.
func (l *Liveness) Stops(now time.Time, g *Group, r *Replica) { l.contactOf(now, g, r).stopped = true }

// contactOf returns what is known of a broker. A broker that was never heard of counts from now on.
func (l *Liveness) contactOf(now time.Time, g *Group, r *Replica) *contact {
	key := brokerKey{g.Name, r.ID}
	c := l.brokers[key]
	if c == nil || c.Registration != r.Registration { // of an earlier process, or of a group that was removed
		c = &contact{Heartbeat: Heartbeat{Registration: r.Registration, Epoch: r.Epoch, LogEnd: r.LogEnd}, heard: now, assumed: true}
		l.brokers[key] = c
	}
	return c
}

// Alive reports whether a broker runs and communicates.
func (l *Liveness) Alive(now time.Time, g *Group, r *Replica) bool { return l.fault(now, g, r) == "" }

// fault returns why a broker counts as failed, or "".
func (l *Liveness) fault(now time.Time, g *Group, r *Replica) string {
	c := l.contactOf(now, g, r)
	timeout := cmp.Or(c.Timeout, masterTimeout)
	switch silent := now.Sub(c.heard); {
	case !c.ended.IsZero():
		return "its process has ended"
	case silent > timeout: // the text must not change with the time, because each new one is logged
		return fmt.Sprintf("no heartbeat for more than %d ms", timeout.Milliseconds())
	case c.SinceResponse > timeout && now.Sub(l.began) > timeout:
		return fmt.Sprintf("it has received no response for more than %d ms", timeout.Milliseconds())
	}
	return ""
}

// Check prepares a round of NeedsMaster. It must be called regularly. If it is late, this process was paused, and has neither read nor
// answered the heartbeats that arrived. Then all timeouts begin again.
func (l *Liveness) Check(now time.Time, interval time.Duration) {
	if now.Sub(l.last) > interval+latePause {
		l.Restart(now)
	}
	l.last = now
}

// Restart begins all timeouts again.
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

// Leads begins to observe all groups again, because this controller has become leader. The last one may have extended leases until now.
func (l *Liveness) Leads() { clear(l.groups) }

// timeOf returns the times of the present master of a group.
func (l *Liveness) timeOf(now time.Time, g *Group) *groupTime {
	t := l.groups[g.Name]
	if t == nil || t.epoch != g.Epoch || t.master != g.Master {
		t = &groupTime{epoch: g.Epoch, master: g.Master, since: now, began: now, fittest: now}
		t.lease.Extend(0, lease.Granted)
		l.groups[g.Name] = t
	}
	return t
}

// ExtendLease extends the lease of a broker whose heartbeat is answered now. It returns false if the broker is not the master, or if another
// one is to be elected.
func (l *Liveness) ExtendLease(now time.Time, g *Group, id int64) bool {
	t := l.timeOf(now, g)
	at := now.Sub(t.began)
	if id != g.Master || t.ending.Valid(at) {
		return false
	}
	t.lease.Extend(at, lease.Granted)
	return true
}

// EndLease reports whether the lease of the master of a group has ended, so that another one can be elected. If not, it is not extended
// any longer, and the caller has to call EndLease again within lease.Granted.
func (l *Liveness) EndLease(now time.Time, g *Group) bool {
	master := g.Replica(g.Master)
	if master == nil || !master.Lease || !l.contactOf(now, g, master).ended.IsZero() {
		return true
	}
	t := l.timeOf(now, g)
	at := now.Sub(t.began)
	t.ending.Extend(at, 2*lease.Granted)
	return !t.lease.Valid(at)
}

// KnowsLogEnds reports whether all live members of the in-sync set have said how long their logs are after the master has acknowledged its last
// message. It is called when EndLease has returned true. With a lease, the master acknowledges messages that some of them lack, and the one with
// the longest log has to be elected.
func (l *Liveness) KnowsLogEnds(now time.Time, g *Group) bool {
	t := l.timeOf(now, g)
	last := t.began // its process was restarted
	if master := g.Replica(g.Master); master != nil {
		if last = l.contactOf(now, g, master).ended; last.IsZero() {
			last = t.began.Add(t.lease.End())
		}
	}
	return !slices.ContainsFunc(g.Replicas, func(r *Replica) bool {
		return r.Lease && r.ID != g.Master && g.IsInSync(r.ID) && r.Suspect == "" && l.Alive(now, g, r) && !l.contactOf(now, g, r).sent.After(last)
	})
}

// CanReplace reports whether a broker has everything that the present master, which runs, has acknowledged with its lease. It is called when
// EndLease has returned true.
func (l *Liveness) CanReplace(now time.Time, g *Group, id int64) bool {
	master := g.Replica(g.Master)
	if master == nil || !master.Lease || !l.Alive(now, g, master) {
		return true
	}
	t, old := l.timeOf(now, g), l.contactOf(now, g, master)
	return old.sent.After(t.began.Add(t.lease.End())) && l.contactOf(now, g, g.Replica(id)).LogEnd >= old.Confirmed
}

// NeedsMaster returns why a group needs an election, or "", and a broker that should not be elected, 0 if there is none. nodes is
// the number of servers that may have a broker of the group.
func (l *Liveness) NeedsMaster(now time.Time, g *Group, nodes int) (why string, except int64) {
	t := l.timeOf(now, g)
	if g.Epoch == 0 {
		registering := slices.ContainsFunc(g.Replicas, func(r *Replica) bool { return l.contactOf(now, g, r).Registering })
		if (len(g.Replicas) < nodes || registering) && now.Sub(t.since) < firstElectionWait {
			return "", 0
		}
		return "the group is new", 0
	}
	r := g.Replica(g.Master)
	if r == nil {
		return "the process of the master was restarted", 0
	}
	if fault := l.fault(now, g, r); fault != "" {
		if l.contactOf(now, g, r).stopped {
			return fmt.Sprintf("master %d (%s) was stopped", g.Master, r.Addr), 0
		}
		return fmt.Sprintf("master %d (%s) has failed: %s", g.Master, r.Addr, fault), 0
	}
	if c := l.contactOf(now, g, r); c.IsMaster && c.Epoch == g.Epoch {
		t.since = now
	} else if now.Sub(t.since) > becomeTimeout {
		t.since = now
		return fmt.Sprintf("broker %d (%s) does not act as the master", g.Master, r.Addr), g.Master
	}
	if g.MaxEpoch > g.Epoch {
		return fmt.Sprintf("a broker brought epoch %d along", g.MaxEpoch), 0
	}
	return "", 0
}

// ElectionError says why no broker can be elected.
type ElectionError struct {
	Group   string
	Why     string
	Stopped bool // the only broker of the group was stopped: this is no fault
}

func (e *ElectionError) Error() string {
	return fmt.Sprintf("no master can be elected in group %s: %s", e.Group, e.Why)
}

// Elect is like Choose, but elects except if there is no other candidate: in a new epoch, it may succeed.
func (l *Liveness) Elect(now time.Time, g *Group, except int64) (*Elect, error) {
	e, err := l.Choose(now, g, except)
	if err != nil && except != 0 {
		e, err = l.Choose(now, g, 0)
	}
	if err == nil {
		l.masters[serverOf(g.Replica(e.Master))]++ // for other groups that need a master now
	}
	return e, err
}

// Choose returns the election of the best master for a group: a live member of the in-sync set. except is a broker that must
// not be elected, 0: none. The other live members stay in the in-sync set, see startingSet. The error is an *ElectionError.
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
			missing = append(missing, fmt.Sprintf("broker %d (%s) may have lost messages: %s, its log ends at %d in epoch %d", r.ID, r.Addr, r.Suspect, r.LogEnd, r.Epoch))
		case fault != "":
			missing = append(missing, fmt.Sprintf("broker %d (%s): %s", r.ID, r.Addr, fault))
		default:
			live = append(live, r)
		}
	}
	best := l.best(now, g, live, except)
	if best == nil {
		if e := cmp.Or(l.allLostMemory(now, g), l.damagedAlone(now, g)); e != nil {
			return e, nil
		}
		if len(stopped) > 0 {
			return nil, &ElectionError{Group: g.Name, Stopped: len(g.Replicas) == 1, Why: strings.Join(stopped, ", ") + " has all messages, and was stopped. Start it again"}
		}
		return nil, &ElectionError{Group: g.Name, Why: fmt.Sprintf(
			"only these brokers have all messages, and none can be master: %v. If they do not come back, 'goddard cluster elect %s --lossy' shows what another broker lacks, and makes it the master",
			missing, g.Name)}
	}
	return &Elect{Group: g.Name, Epoch: g.Epoch, Master: best.ID, InSync: l.startingSet(now, g, best, live)}, nil
}

// best returns a broker that was heard of, with the best health and the most data, then the lowest priority value, then the one that the placement prefers, then on
// the server with the fewest masters, then the lowest id; nil if there is none.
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
		return cmp.Or(l.compareCandidates(now, g, a, b), cmp.Compare(x.Priority, y.Priority),
			cmp.Compare(l.preference(g, a), l.preference(g, b)), cmp.Compare(l.masters[serverOf(a)], l.masters[serverOf(b)]), cmp.Compare(a.ID, b.ID))
	})
}

// chooseFirst returns the first election of a group. If one of its brokers has messages, it becomes master. If several have,
// an operator has to decide, because their messages may differ.
func (l *Liveness) chooseFirst(now time.Time, g *Group) (*Elect, error) {
	var live, filled, held []*Replica
	holders := g.Holders
	if g.Origin != "" {
		holders = append(slices.Clone(holders), g.Origin)
	}
	if slices.ContainsFunc(holders, func(server string) bool { return !g.hasBrokerOf(server) }) { // it may still recover its log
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
		if c := l.contactOf(now, g, r); l.Alive(now, g, r) && !c.assumed && !c.Registering {
			live = append(live, r) // a broker that does not exist any more would be the only one with all messages
		}
	}
	if len(filled) == 0 && len(held) > 0 { // it may have topics
		filled = held[:1]
	}
	switch {
	case len(filled) > 1:
		return nil, &ElectionError{Group: g.Name, Why: fmt.Sprintf(
			"brokers %v have messages, which may differ: 'goddard cluster elect %s' shows their logs, and makes one of them the master with --id. Usually that is the one with the highest epoch and the longest log", idsOf(filled), g.Name)}
	case len(filled) == 1 && !slices.Contains(live, filled[0]):
		return nil, &ElectionError{Group: g.Name, Why: fmt.Sprintf("broker %d, the only one with messages, does not run", filled[0].ID)}
	case len(filled) == 1:
		live = filled
	case len(live) == 0:
		return nil, &ElectionError{Group: g.Name, Why: "no Goddard broker runs (RocketMQ brokers only copy messages)"}
	}
	return &Elect{Group: g.Name, Master: l.best(now, g, live, 0).ID}, nil
}

// allLostMemory returns an election for a group in which all members of the in-sync set have lost power and confirm messages
// before they are on disk. When all of them are back, the one with the most data is elected. This is the loss that
// ASYNC_FLUSH accepts. It returns nil in all other cases.
func (l *Liveness) allLostMemory(now time.Time, g *Group) *Elect {
	var members []*Replica
	for _, id := range g.InSync {
		r := g.Replica(id)
		if r == nil || r.Suspect != protocol.SuspectMemory || !l.Alive(now, g, r) {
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

// damagedAlone returns an election for a group with only one broker, whose log is damaged. No other broker has the missing messages, so
// it continues without them, like a broker without a controller. It returns nil in all other cases.
func (l *Liveness) damagedAlone(now time.Time, g *Group) *Elect {
	if len(g.Replicas) != 1 {
		return nil
	}
	r := g.Replicas[0]
	if !strings.HasPrefix(r.Suspect, protocol.SuspectDamage) || !l.Alive(now, g, r) {
		return nil
	}
	return &Elect{Group: g.Name, Epoch: g.Epoch, Master: r.ID, Lossy: true}
}

// Force returns the election of a broker that an operator has chosen although it may lack acknowledged messages.
func (l *Liveness) Force(now time.Time, g *Group, r *Replica) (*Elect, error) {
	if master := g.Replica(g.Master); master != nil && l.Alive(now, g, master) {
		return nil, protocol.Errorf(protocol.ControllerMasterStillExist, "broker %d (%s) is the master of group %s, and runs", master.ID, master.Addr, g.Name)
	}
	if e, err := l.Choose(now, g, 0); err == nil {
		return nil, protocol.Errorf(protocol.ControllerElectMasterFailed, "broker %d of group %s becomes the master now, without a forced election", e.Master, g.Name)
	}
	if l.contactOf(now, g, r).assumed {
		return nil, protocol.Errorf(protocol.ControllerElectMasterFailed, "broker %d of group %s has not sent a heartbeat yet", r.ID, g.Name)
	}
	return &Elect{Group: g.Name, Epoch: g.Epoch, Master: r.ID, Lossy: true}, nil
}

func idsOf(replicas []*Replica) []int64 {
	ids := make([]int64, len(replicas))
	for i, r := range replicas {
		ids[i] = r.ID
	}
	return ids
}
