// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package replication

import (
	"math"
	"slices"
	"time"

	"github.com/goddard-mq/goddard/internal/cluster/lease"
)

// Decision is what the controller has decided about a group.
type Decision struct {
	// Epoch is the number of the master's term of office. Each election creates a higher epoch.
	Epoch int32
	// Master is the id of the master, or 0 if there is none.
	Master int64
	// SetEpoch is the version of the in-sync set. Each change of the set creates a higher version.
	SetEpoch int32
	// InSync lists the ids of the brokers in the in-sync set.
	InSync []int64
	// TwoCopies is true if the group is large enough to require a second in-sync replica. It changes only together with
	// SetEpoch.
	TwoCopies bool
	// Quorum is the number of members that must have a message before it is acknowledged. It is 0 unless a master
	// acknowledges by majority.
	Quorum int
	// Size is the number of replicas of which a quorum must be a majority. It is 0 while the group cannot acknowledge
	// by majority, for example during an upgrade.
	Size int
	// Shrinks is true if the controller waits until it can release a member. All members then need all messages.
	Shrinks bool
}

// NewerThan reports whether d was made after o.
func (d *Decision) NewerThan(o *Decision) bool {
	return d.Epoch > o.Epoch || (d.Epoch == o.Epoch && d.SetEpoch > o.SetEpoch)
}

// Role is the role of a replica in a group with a controller.
type Role uint8

// These are the roles of a replica.
const (
	RoleWaiting  Role = iota // The replica knows no master.
	RoleFollower             // The replica copies the log of the master.
	RoleMaster               // The replica accepts messages.
)

// String returns the name of the role.
func (r Role) String() string { return [...]string{"waiting", "follower", "master"}[r] }

// Replica decides which role one replica of a group has. At the master, it also decides which followers a message has
// to wait for. It uses no clock, no connections and no files: the caller passes times, log positions and events. Its
// methods must not be called concurrently.
//
// A master acknowledges a message when every replica in Needed has reported it. Needed holds the in-sync set, the set
// that the master has requested from the controller, and the replicas that are about to join. So Needed always includes
// the set from which the controller elects the next master, even if the master has not learned of the last change yet.
//
// With allAckInSyncStateSet=false, a master also acknowledges messages that fewer brokers have. If these are a majority
// of the group, the next master has the messages, too: see majority.go. Otherwise the master needs a lease (Leased and
// CopiedTo), and the next master may lack the messages.
//
// To change the role, the caller takes these steps:
//
//  1. It passes a decision to Learn, and continues only if Learn returns true.
//  2. It ends the present role, by closing the connections to the followers or to the master.
//  3. It stores Decision.Epoch on disk, so that the replica never acts in an older epoch again, not even after a
//     restart.
//  4. It calls Begin, and then acts in the role that Role returns.
type Replica struct {
	id int64
	// epoch is the epoch in which the replica acts, or has last acted. The caller has stored it on disk.
	epoch int32
	role  Role
	// decision is the newest decision of the controller.
	decision Decision
	// avoided lists the slow followers that should stay out of the in-sync set. See Avoid.
	avoided   []int64
	minCopies int
	// copies is the last argument of Require.
	copies int
	// changing is true from a call of Learn that asks for a change until Begin.
	changing bool

	// The remaining fields are used only while the replica is the master.

	// followers maps the id of each follower to the state of its copy.
	followers map[int64]*copyState
	// requested is the request that was sent to the controller and has not been answered. It is nil if there is none.
	requested *Request
	// joinLength is the offset up to which a replica must have the log, at least, before it can join the in-sync set.
	joinLength int64
	lease      lease.Lease
	// resigned is true after Resign. The lease is then no longer extended.
	resigned bool
	// ticked is the time of the last call of Tick.
	ticked time.Duration
	// logEnd is the end of the log at the last call of Tick, and grown is the time at which Tick first saw that end.
	logEnd int64
	grown  time.Duration
	// resting is true if Rest has allowed a longer time until the next call of Tick.
	resting bool
	// asked is the time at which requested was created.
	asked time.Duration
	// wanted is the in-sync set that the master has requested, or will request as soon as that is safe.
	wanted []int64
	// promised is the offset below which messages may have been acknowledged although a member lacks them.
	promised int64
	// handsOver is the last argument of HandOver.
	handsOver bool
}

// copyState is what the master knows about one follower's copy of the log.
type copyState struct {
	// registration counts the starts of the follower's process. It is 0 if the follower has not named a number.
	registration int64
	// reported is the offset up to which the follower has the log.
	reported int64
	// heard is the time of the follower's last report.
	heard time.Duration
	// lost is true if the follower's connection was closed.
	lost bool
	// target is the offset that the follower has to reach next. It is where the master's log ended when the follower
	// reached the previous target.
	target int64
	// reached is the time at which the follower reached the previous target.
	reached time.Duration
	// lag is the time that the follower needed to reach the previous target.
	lag time.Duration
	// avoided is true if the follower should stay out of the in-sync set. See Replica.Avoid.
	avoided bool
	// slow is true if the follower has not reached target within catchUpTimeout.
	slow bool
	// joining is true if the master waits for the follower, so that the follower can join the in-sync set.
	joining bool
	// joinAt is the offset that a joining follower has to reach. It is -1 until the next Tick sets it.
	joinAt int64
}

// Request is a change of the in-sync set that a master requests from the controller.
type Request struct {
	// Epoch is the epoch of the master.
	Epoch int32
	// SetEpoch is the version of the in-sync set that is to be replaced.
	SetEpoch int32
	InSync   []int64
	// Quorum is the value for Decision.Quorum.
	Quorum int
	// Registrations maps the id of each member to its registration number, if the master knows the number. The
	// controller must refuse the request if a number is outdated, because that member has restarted and may have lost
	// its log.
	Registrations map[int64]int64
}

const (
	// MemberTimeout is the time without reports after which a master removes a follower from the in-sync set.
	MemberTimeout = time.Second
	// avoidedTimeout replaces MemberTimeout for a follower that is known to be slow. Such a follower is a member only
	// if the set would be too small without it.
	avoidedTimeout = 3 * time.Second
	// catchUpTimeout is how long a master waits for a follower that sends reports, but does not reach an earlier end of
	// the log.
	catchUpTimeout = 5 * time.Second
	// controllerTimeout is the time without an answer to a request after which the controllers count as unreachable.
	// They need up to a second to elect a new leader.
	controllerTimeout = time.Second
	// TickInterval is the time between two calls of Tick.
	TickInterval = 50 * time.Millisecond
	// RestInterval replaces TickInterval in an idle group. See Replica.Rest.
	RestInterval = 250 * time.Millisecond
	// restAfter is how long the log must not have grown before a group counts as idle.
	restAfter = 5 * time.Second
	// maxPause is the longest normal gap between two calls of Tick. A longer gap means that this process was paused, so
	// the followers are not to blame for their silence.
	maxPause = 250 * time.Millisecond
	// joinGap is how close to the end of the log a follower must be before the master waits for it, in bytes.
	joinGap = 4 << 20
)

// NewReplica returns a replica that waits for a master. epoch is the newest epoch on the replica's disk. A replica that
// is new, or that may have lost a part of its log, has to start with the newest epoch that the controller knows.
func NewReplica(id int64, epoch int32) *Replica { return &Replica{id: id, epoch: epoch} }

// Role returns the present role.
func (r *Replica) Role() Role { return r.role }

// Epoch returns the newest epoch that is stored on disk.
func (r *Replica) Epoch() int32 { return r.epoch }

// Decision returns the newest decision. The caller must not modify its slice InSync.
func (r *Replica) Decision() Decision { return r.decision }

// Learn accepts a decision of the controller. It returns true if the replica has to change its role, or has to begin
// the same role again in a new epoch. The replica then acknowledges nothing until the caller has called Begin. An old
// decision has no effect.
func (r *Replica) Learn(d Decision) (change bool) {
	if !d.NewerThan(&r.decision) || d.Epoch < r.epoch {
		return false
	}
	r.decision = d
	next := r.next()
	if next == r.role && (next == RoleWaiting || d.Epoch == r.epoch) {
		return false
	}
	r.role = RoleWaiting
	r.changing = true
	return true
}

// next returns the role that the newest decision requires.
func (r *Replica) next() Role {
	d := &r.decision
	switch {
	case d.Master == 0 || d.Epoch < r.epoch:
		return RoleWaiting
	case d.Master != r.id:
		return RoleFollower
	case d.Epoch > r.epoch || r.role == RoleMaster:
		return RoleMaster
	}
	// The replica was the master of this epoch before it restarted. It may have lost records that other replicas have,
	// and must not write different records with the same epoch and offset. So it waits for the controller to hold a new
	// election.
	return RoleWaiting
}

// Begin gives the replica the role that the newest decision requires. The caller must have stored the epoch of that
// decision on disk, unless the role is RoleWaiting. logEnd is the offset at which the log ends.
func (r *Replica) Begin(now time.Duration, logEnd int64) {
	r.role = r.next()
	r.followers = nil
	r.requested = nil
	r.lease = lease.Lease{}
	r.resigned = false
	r.changing, r.handsOver = false, false
	if r.role == RoleWaiting {
		return
	}
	r.epoch = r.decision.Epoch
	if r.role == RoleMaster {
		r.followers = map[int64]*copyState{}
		r.joinLength = logEnd
		r.wanted, r.promised = r.decision.InSync, logEnd
		r.ticked = now
		r.grown, r.resting = now, false
		for _, id := range r.decision.InSync {
			r.followers[id] = &copyState{heard: now, reached: now}
		}
	}
}

// Report records that a follower has the log up to offset, and has stored it as durably as its settings require. The
// report must come from a connection that was opened in the present epoch. registration is 0 if the follower cannot
// join the in-sync set.
func (r *Replica) Report(id, registration, offset int64, now time.Duration) {
	if r.role != RoleMaster || id == r.id {
		return
	}
	f := r.followers[id]
	if f == nil {
		f = &copyState{reached: now}
		r.followers[id] = f
	}
	if f.registration != registration {
		f.joining = false // The follower's process has restarted.
	}
	f.registration = registration
	f.reported = offset
	f.heard = now
	f.lost = false
}

// Disconnected records that the connection of a follower was closed.
func (r *Replica) Disconnected(id int64) {
	if f := r.followers[id]; f != nil {
		f.lost = true
	}
}

// failed reports whether a follower has disconnected, or has sent no report for too long.
func (f *copyState) failed(now time.Duration) bool {
	if f.avoided {
		return f.lost || now-f.heard > avoidedTimeout
	}
	return f.lost || now-f.heard > MemberTimeout
}

// keepsUp reports whether a follower can stay in the in-sync set. f may be nil.
func (f *copyState) keepsUp(now time.Duration) bool { return f != nil && !f.failed(now) && !f.slow }

// Avoid sets the followers that would slow down the in-sync set. These followers continue to copy the log. They are
// members of the set only while it would otherwise have fewer than two members, or fewer than minCopies.
func (r *Replica) Avoid(ids []int64, minCopies int) {
	r.avoided = ids
	r.minCopies = max(minCopies, 2)
}

// spares reports whether the in-sync set can do without a follower. That is so if the follower is avoided, and enough
// members remain that are not avoided.
func (r *Replica) spares(id int64, now time.Duration) bool {
	if !slices.Contains(r.avoided, id) {
		return false
	}
	copies := 0
	for _, member := range r.decision.InSync {
		if member == r.id || (r.followers[member].keepsUp(now) && !slices.Contains(r.avoided, member)) {
			copies++
		}
	}
	return copies >= r.minCopies
}

// Lags returns, by follower id, how long each follower needs to report a new message. The values are those of the last
// Tick. Lags leaves out followers that are still catching up, unless they are avoided.
func (r *Replica) Lags() map[int64]time.Duration {
	if r.role != RoleMaster {
		return nil
	}
	lags := map[int64]time.Duration{}
	for id, f := range r.followers {
		near := f.registration != 0 && f.reported >= r.joinLength && f.target-f.reported <= joinGap
		if id != r.id && (near || slices.Contains(r.decision.InSync, id) || slices.Contains(r.avoided, id)) {
			lags[id] = max(f.lag, r.ticked-f.reached, TickInterval) - TickInterval
		}
	}
	return lags
}

// Tick checks which followers have failed, and which followers can join the in-sync set. A master must call it every
// TickInterval, unless Rest allows otherwise, and may call it more often.
//
// logEnd is the offset at which the log ends. The caller must read it after the log has begun to wait for all replicas
// in Needed. A follower can then join as soon as it has every message that did not wait for it.
func (r *Replica) Tick(now time.Duration, logEnd int64) {
	if r.role != RoleMaster {
		return
	}
	if r.resting {
		// The rest is neither a pause of this process nor lag of the followers.
		rested := max(min(now-r.ticked, RestInterval)-TickInterval, 0)
		r.ticked += rested
		for _, f := range r.followers {
			f.reached += rested
		}
		r.resting = false
	}
	if logEnd != r.logEnd {
		r.logEnd, r.grown = logEnd, now
	}
	if r.copies > 0 && r.mayUseLease() {
		r.promised = logEnd
	}
	if now-r.ticked > maxPause {
		// This process was paused, so the timeouts begin again. An isolated master stays isolated, though: only a
		// response of the controller ends that.
		isolated := r.Isolated(r.ticked)
		for _, f := range r.followers {
			if !isolated || !f.failed(r.ticked) {
				f.heard = now
				f.reached = now
			}
		}
		if !isolated {
			r.asked = now
		}
	}
	r.ticked = now
	for id, f := range r.followers {
		requested := r.requested != nil && slices.Contains(r.requested.InSync, id)
		if f.lost && !f.joining && !slices.Contains(r.decision.InSync, id) && !requested {
			delete(r.followers, id) // The follower may never return.
			continue
		}
		if f.reported >= f.target {
			f.lag = now - f.reached
			f.target = logEnd
			f.reached = now
		}
		f.slow = now-f.reached > catchUpTimeout
		f.avoided = slices.Contains(r.avoided, id)
		switch {
		case f.failed(now) || f.slow || f.registration == 0 || slices.Contains(r.decision.InSync, id) ||
			r.spares(id, now):
			f.joining = false
		case f.joining && f.joinAt < 0:
			// New messages already wait for this follower. It can join the set when it has all earlier messages too.
			f.joinAt = max(logEnd, r.joinLength)
		case !f.joining && f.reported >= r.joinLength && logEnd-f.reported <= joinGap:
			// The follower has almost caught up. But a busy master acknowledges new messages all the time, so the
			// follower might never have all acknowledged messages. So make new messages wait for this follower before
			// it joins the in-sync set. This can delay them briefly.
			f.joining = true
			f.joinAt = -1
		}
	}
}

// Rest reports whether the next call of Tick may wait for RestInterval instead of TickInterval. That is so if the log
// has not grown for a while, all followers are in sync and have all of it, and no timeout can end during the rest.
func (r *Replica) Rest() bool {
	r.resting = false
	if r.role != RoleMaster || r.requested != nil || r.ticked-r.grown < restAfter {
		return false
	}
	for id, f := range r.followers {
		settled := slices.Contains(r.decision.InSync, id) && f.reported >= r.logEnd && !f.lost && !f.avoided
		if id != r.id && (!settled || r.ticked-f.heard >= MemberTimeout-RestInterval-maxPause) {
			return false
		}
	}
	r.resting = true
	return true
}

// Needed returns the ids of the followers that must report a message before it is acknowledged.
func (r *Replica) Needed() []int64 {
	needed := slices.Clone(r.decision.InSync)
	if r.requested != nil {
		// Until the request to change the set is answered, the controller may be using the old set or the new one.
		needed = append(needed, r.requested.InSync...)
	}
	for id, f := range r.followers {
		if f.joining {
			needed = append(needed, id)
		}
	}
	slices.Sort(needed)
	return slices.DeleteFunc(slices.Compact(needed), func(id int64) bool { return id == r.id })
}

// Few reports whether the in-sync set has fewer than n members. A message that is acknowledged now may then have fewer
// than n copies.
func (r *Replica) Few(n int) bool { return len(r.decision.InSync) < n }

// Confirmed returns the offset below which all needed followers have the log. It returns math.MaxInt64 if the master
// has to wait for no follower.
func (r *Replica) Confirmed() int64 {
	if r.role != RoleMaster {
		return 0
	}
	at := int64(math.MaxInt64)
	for _, id := range r.Needed() {
		reported := int64(0)
		if f := r.followers[id]; f != nil {
			reported = f.reported
		}
		at = min(at, reported)
	}
	return at
}

// CopiedTo returns the offset below which n members of the in-sync set have the log, counting the master. It returns
// math.MaxInt64 if n is 1, and 0 if the set has fewer than n members.
func (r *Replica) CopiedTo(n int) int64 {
	if r.role != RoleMaster || r.Few(n) {
		return 0
	}
	return r.copiedBy(r.decision.InSync, n)
}

// copiedBy returns the offset below which n of the members have the log, counting the master.
func (r *Replica) copiedBy(members []int64, n int) int64 {
	if n <= 1 {
		return math.MaxInt64
	}
	reported := make([]int64, 0, 8)
	for _, id := range members {
		if f := r.followers[id]; f != nil && id != r.id {
			reported = append(reported, f.reported)
		}
	}
	if len(reported) < n-1 { // A member has joined, but has not reported yet.
		return 0
	}
	slices.Sort(reported)
	return reported[len(reported)-(n-1)]
}

// Renew extends the lease of the master of the given epoch. It is called when the controllers' leader has answered a
// heartbeat. sent is the time at which that heartbeat was sent.
func (r *Replica) Renew(epoch int32, sent time.Duration) {
	if r.role == RoleMaster && r.epoch == epoch && !r.resigned {
		r.lease.Extend(sent, lease.Held)
	}
}

// Leased reports whether the master has a valid lease. It may then acknowledge all messages below CopiedTo, even if
// they are not below Confirmed.
func (r *Replica) Leased(now time.Duration) bool {
	return r.role == RoleMaster && r.lease.Valid(now) && r.mayUseLease()
}

// Resign ends the lease for the rest of the epoch. It must be called before the controllers are asked for another
// master. Even if their response never arrives, they may then elect another master at any time.
func (r *Replica) Resign() {
	r.lease = lease.Lease{}
	r.resigned = true
}

// Request returns the change of the in-sync set that the master should request from the controller, or nil. It returns
// the same request until Answered is called. The caller must repeat the request unchanged, because an earlier copy of
// it may already have taken effect.
func (r *Replica) Request(now time.Duration) *Request {
	if r.role != RoleMaster || r.requested != nil {
		return r.requested
	}
	d := &r.decision
	var members []int64
	for _, id := range d.InSync {
		if id == r.id || (r.followers[id].keepsUp(now) && !r.spares(id, now)) {
			members = append(members, id)
		}
	}
	for id, f := range r.followers {
		if f.joining && f.joinAt >= 0 && f.reported >= f.joinAt {
			members = append(members, id)
		}
	}
	slices.Sort(members)
	r.wanted = members
	quorum := r.quorumFor(members)
	if quorum == d.Quorum && slices.Equal(members, slices.Sorted(slices.Values(d.InSync))) {
		return nil
	}
	if (quorum > 0 || d.Quorum > 0) && r.heldBy(members, quorum) < r.promised {
		return nil // The controller would take these members for complete. They are still copying.
	}
	r.asked = now
	r.requested = &Request{
		Epoch:         r.epoch,
		SetEpoch:      d.SetEpoch,
		InSync:        members,
		Quorum:        quorum,
		Registrations: map[int64]int64{},
	}
	for _, id := range members {
		if f := r.followers[id]; f != nil && f.registration > 0 {
			r.requested.Registrations[id] = f.registration
		}
	}
	return r.requested
}

// Answered ends the pending request. The caller calls it after the controller has accepted or refused the request, and
// after it has passed the resulting in-sync set to Learn. This is safe only because the controller never accepts a
// request that it has once refused.
func (r *Replica) Answered() {
	if r.requested == nil {
		return
	}
	for _, id := range r.requested.InSync {
		if f := r.followers[id]; f != nil {
			f.joining = false
		}
	}
	r.requested = nil
}

// Isolated reports whether the master seems to be cut off from the cluster. It then cannot acknowledge messages, and
// refuses sends, because another replica may have become the master. All of these conditions must hold:
//   - A needed follower has stopped responding.
//   - The controllers do not answer the request to remove that follower from the in-sync set.
//   - The master has no valid lease (a time-limited right to act as master).
func (r *Replica) Isolated(now time.Duration) bool {
	// An answered heartbeat would not prove that the master is still connected, because any controller answers
	// heartbeats, even one that is itself cut off. So rely on the request to change the in-sync set, which only the
	// controllers' leader can answer.
	unanswered := r.requested != nil && now-r.asked > controllerTimeout
	if r.role != RoleMaster || r.Leased(now) || !unanswered {
		return false
	}
	return r.LacksFollower(now)
}

// LacksFollower reports whether a follower that the master needs has stopped responding.
func (r *Replica) LacksFollower(now time.Duration) bool {
	if r.reachesQuorum(now) {
		return false
	}
	return slices.ContainsFunc(r.Needed(), func(id int64) bool {
		f := r.followers[id]
		return f == nil || f.failed(now)
	})
}

// HasSuccessor reports whether another member of the in-sync set has the whole log, up to logEnd.
func (r *Replica) HasSuccessor(logEnd int64, now time.Duration) bool {
	return slices.ContainsFunc(r.decision.InSync, func(id int64) bool {
		f := r.followers[id]
		return id != r.id && f != nil && !f.failed(now) && f.reported >= logEnd
	})
}
