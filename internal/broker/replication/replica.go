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
	Epoch    int32   // of the master. Each election creates a higher one
	Master   int64   // id of the master; 0: there is none
	SetEpoch int32   // of the in-sync set. Each change of the set creates a higher one
	InSync   []int64 // ids of the members of the in-sync set
}

// NewerThan reports whether d was made after o.
func (d *Decision) NewerThan(o *Decision) bool {
	return d.Epoch > o.Epoch || d.Epoch == o.Epoch && d.SetEpoch > o.SetEpoch
}

// Role is the role of a replica in a group with a controller.
type Role uint8

// Roles.
const (
	RoleWaiting  Role = iota // it knows no master
	RoleFollower             // it copies the log of the master
	RoleMaster
)

// String returns the name of the role.
func (r Role) String() string { return [...]string{"waiting", "follower", "master"}[r] }

// Replica decides which role one replica of a group has and, at the master, which followers a message has to wait for. It has no
// clock, no connections and no files: the caller passes times, log positions and events. Its methods must not be called
// concurrently.
//
// A master acknowledges a message when every replica in Needed has reported it. These are the in-sync set, the set that it has
// requested from the controller, and replicas that are about to join. So they always include the set from which the controller
// elects the next master, whether or not the master has learned of the last change.
//
// With weaker settings, it also acknowledges messages that fewer brokers have (CopiedTo), while it is Leased. The next master may lack
// them.
//
// To change roles, the caller
//
//  1. passes a decision to Learn, and goes on if this returns true,
//  2. ends the present role: it closes the connections to followers or to the master,
//  3. stores Decision.Epoch on disk, so that the replica never acts in an older epoch again, also after a restart,
//  4. calls Begin, and acts as Role returns.
type Replica struct {
	id        int64
	epoch     int32 // in which it acts or acted last; on disk
	role      Role
	decision  Decision // the newest one
	avoided   []int64  // see Avoid
	minCopies int

	// Of a master:
	followers  map[int64]*copyState // by id
	requested  *Request             // sent to the controller, outcome unknown; nil: none
	joinLength int64                // a replica needs the log up to here to join the in-sync set
	lease      lease.Lease
	resigned   bool          // it gets no lease any more
	ticked     time.Duration // time of the last Tick
	asked      time.Duration // when the request was made
}

// copyState is what the master knows about the copy of a follower.
type copyState struct {
	registration int64 // counts the starts of its process; 0: it did not say
	reported     int64 // it has the log up to here
	heard        time.Duration
	lost         bool          // its connection was closed
	target       int64         // the end of the log when it last had everything up to the previous target
	reached      time.Duration // when this was
	lag          time.Duration // how long it needed for the previous target
	avoided      bool          // see Replica.Avoid
	slow         bool          // it has not reached the target for longer than catchUpTimeout
	joining      bool          // the master waits for it, so that it can join the in-sync set
	joinAt       int64         // then it needs the log up to here; -1: see Tick
}

// Request is a change of the in-sync set that a master requests from the controller.
type Request struct {
	Epoch    int32 // of the master
	SetEpoch int32 // of the set to be changed
	InSync   []int64
	// Registrations has the registration number of each member that is known. The controller must refuse the request if one of
	// them is outdated: the member may have lost its log since.
	Registrations map[int64]int64
}

const (
	// MemberTimeout is the time without reports after which a master removes a follower from the in-sync set.
	MemberTimeout = time.Second
	// avoidedTimeout replaces it for a follower that is known to be slow. That one is a member only if the set needs it.
	avoidedTimeout = 3 * time.Second
	// catchUpTimeout is the time after which a master no longer waits for a follower that responds, but does not get what the log had before.
	catchUpTimeout = 5 * time.Second
	// controllerTimeout is the time after which a request without an answer means that the controller cannot be reached. The
	// controllers need up to a second to elect a new leader.
	controllerTimeout = time.Second
	// TickInterval is the time between two calls of Tick. If the process was paused for longer than maxPause, the followers
	// are not to blame for their silence.
	TickInterval = 50 * time.Millisecond
	maxPause     = 250 * time.Millisecond
	// joinGap is how close to the end of the log a follower must be before the master waits for it, in bytes.
	joinGap = 4 << 20
)

// NewReplica returns a replica that waits for a master. epoch is the newest epoch on its disk. A replica that is new, or that may have
// lost a part of its log, has to start with the newest epoch of the controller.
func NewReplica(id int64, epoch int32) *Replica { return &Replica{id: id, epoch: epoch} }

// Role returns the present role.
func (r *Replica) Role() Role { return r.role }

// Epoch returns the newest epoch that is stored on disk.
func (r *Replica) Epoch() int32 { return r.epoch }

// Decision returns the newest decision. Its slice must not be modified.
func (r *Replica) Decision() Decision { return r.decision }

// Learn accepts a decision of the controller. It returns true if the replica has to change its role, or to begin it again in another
// epoch. Until the caller has called Begin, the replica waits: it acknowledges nothing. Old decisions have no effect.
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
	// It was the master of this epoch before a restart. It may have lost records that others have, and must not write different
	// ones with the same epoch and offset. The controller elects again.
	return RoleWaiting
}

// Begin begins the role that the newest decision requires. Its epoch is on disk, unless the role is RoleWaiting. logEnd is the end of
// the log.
func (r *Replica) Begin(now time.Duration, logEnd int64) {
	r.role = r.next()
	r.followers, r.requested, r.lease, r.resigned = nil, nil, lease.Lease{}, false
	if r.role == RoleWaiting {
		return
	}
	r.epoch = r.decision.Epoch
	if r.role == RoleMaster {
		r.followers, r.joinLength, r.ticked = map[int64]*copyState{}, logEnd, now
		for _, id := range r.decision.InSync {
			r.followers[id] = &copyState{heard: now, reached: now}
		}
	}
}

// Report records that a follower has the log up to offset, as durable as its settings require. The report must come from a connection
// that was opened in the present epoch. registration is 0 if the follower cannot join the in-sync set.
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
		f.joining = false // the process has restarted
	}
	f.registration, f.reported, f.heard, f.lost = registration, offset, now, false
}

// Disconnected records that the connection of a follower was closed.
func (r *Replica) Disconnected(id int64) {
	if f := r.followers[id]; f != nil {
		f.lost = true
	}
}

// failed reports whether a follower does not respond.
func (f *copyState) failed(now time.Duration) bool {
	if f.avoided {
		return f.lost || now-f.heard > avoidedTimeout
	}
	return f.lost || now-f.heard > MemberTimeout
}

// keepsUp reports whether a follower can stay in the in-sync set. f may be nil.
func (f *copyState) keepsUp(now time.Duration) bool { return f != nil && !f.failed(now) && !f.slow }

// Avoid sets the followers that would slow the in-sync set. They continue to copy, but are members only while the set would otherwise
// have fewer than two, or fewer than minCopies.
func (r *Replica) Avoid(ids []int64, minCopies int) { r.avoided, r.minCopies = ids, max(minCopies, 2) }

// spares reports whether a follower is avoided, and the in-sync set has enough members without such followers.
func (r *Replica) spares(id int64, now time.Duration) bool {
	if !slices.Contains(r.avoided, id) {
		return false
	}
	copies := 0
	for _, member := range r.decision.InSync {
		if member == r.id || r.followers[member].keepsUp(now) && !slices.Contains(r.avoided, member) {
			copies++
		}
	}
	return copies >= r.minCopies
}

// Lags returns by id how long the followers of a master need to report a message, as of the last Tick. It leaves out those that are still
// catching up, unless they are avoided.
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

// Tick checks which followers have failed, and which ones can join the in-sync set. A master calls it every TickInterval, and may call
// it more often. logEnd is the end of the log, read after the log has begun to wait for all replicas in Needed: a follower can join
// when it has everything that did not wait for it.
func (r *Replica) Tick(now time.Duration, logEnd int64) {
	if r.role != RoleMaster {
		return
	}
	if now-r.ticked > maxPause {
		isolated := r.Isolated(r.ticked) // only a response ends that, not a pause
		for _, f := range r.followers {
			if !isolated || !f.failed(r.ticked) {
				f.heard, f.reached = now, now
			}
		}
		if !isolated {
			r.asked = now
		}
	}
	r.ticked = now
	for id, f := range r.followers {
		if f.lost && !f.joining && !slices.Contains(r.decision.InSync, id) && (r.requested == nil || !slices.Contains(r.requested.InSync, id)) {
			delete(r.followers, id) // it may never return
			continue
		}
		if f.reported >= f.target {
			f.target, f.reached, f.lag = logEnd, now, now-f.reached
		}
		f.slow, f.avoided = now-f.reached > catchUpTimeout, slices.Contains(r.avoided, id)
		switch {
		case f.failed(now) || f.slow || f.registration == 0 || slices.Contains(r.decision.InSync, id) || r.spares(id, now):
			f.joining = false
		case f.joining && f.joinAt < 0:
			f.joinAt = max(logEnd, r.joinLength)
		case !f.joining && f.reported >= r.joinLength && logEnd-f.reported <= joinGap:
			f.joining, f.joinAt = true, -1
		}
	}
}

// Needed returns the ids of the followers that must report a message before it is acknowledged.
func (r *Replica) Needed() []int64 {
	needed := slices.Clone(r.decision.InSync)
	if r.requested != nil {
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

// Few reports whether the in-sync set has fewer members than n. Then there may be fewer copies of a message that is acknowledged now.
func (r *Replica) Few(n int) bool { return len(r.decision.InSync) < n }

// Confirmed returns the offset below which all needed followers have the log. It is math.MaxInt64 if the master has to wait for none.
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

// CopiedTo returns the offset below which n members of the in-sync set have the log, the master included. It is math.MaxInt64 if n is 1,
// and 0 if there are fewer members.
func (r *Replica) CopiedTo(n int) int64 {
	switch {
	case r.role != RoleMaster || r.Few(n):
		return 0
	case n <= 1:
		return math.MaxInt64
	}
	var reported []int64
	for _, id := range r.decision.InSync {
		if f := r.followers[id]; f != nil && id != r.id {
			reported = append(reported, f.reported)
		}
	}
	if len(reported) < n-1 {
		return 0
	}
	slices.Sort(reported)
	return reported[len(reported)-(n-1)]
}

// Renew extends the lease of the master of an epoch, because the controller leader has answered the heartbeat that was sent at a time.
func (r *Replica) Renew(epoch int32, sent time.Duration) {
	if r.role == RoleMaster && r.epoch == epoch && !r.resigned {
		r.lease.Extend(sent, lease.Held)
	}
}

// Leased reports whether the master may acknowledge messages that are below CopiedTo, but not below Confirmed.
func (r *Replica) Leased(now time.Duration) bool { return r.role == RoleMaster && r.lease.Valid(now) }

// Resign is called before the controllers are asked for another master. It ends the lease for the rest of the epoch: if there is no
// response, another master can be elected at any time.
func (r *Replica) Resign() { r.lease, r.resigned = lease.Lease{}, true }

// Request returns the change of the in-sync set to request from the controller, or nil. It returns the same request until Answered is
// called: the caller repeats it unchanged, because an earlier copy may have had an effect.
func (r *Replica) Request(now time.Duration) *Request {
	if r.role != RoleMaster || r.requested != nil {
		return r.requested
	}
	d := &r.decision
	var members []int64
	for _, id := range d.InSync {
		if f := r.followers[id]; id == r.id || f.keepsUp(now) && !r.spares(id, now) {
			members = append(members, id)
		}
	}
	for id, f := range r.followers {
		if f.joining && f.joinAt >= 0 && f.reported >= f.joinAt {
			members = append(members, id)
		}
	}
	slices.Sort(members)
	if slices.Equal(members, slices.Sorted(slices.Values(d.InSync))) {
		return nil
	}
	r.asked = now
	r.requested = &Request{Epoch: r.epoch, SetEpoch: d.SetEpoch, InSync: members, Registrations: map[int64]int64{}}
	for _, id := range members {
		if f := r.followers[id]; f != nil && f.registration > 0 {
			r.requested.Registrations[id] = f.registration
		}
	}
	return r.requested
}

// Answered ends the request after the controller has accepted or refused it, and Learn was called with the set that is in force. A
// refused request must never be accepted later.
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

// Isolated reports whether messages cannot be acknowledged: a needed follower does not respond, and the controller does not answer the
// request to remove it from the in-sync set. Another replica may have become the master.
func (r *Replica) Isolated(now time.Duration) bool {
	return r.role == RoleMaster && !r.lease.Valid(now) && r.requested != nil && now-r.asked > controllerTimeout && slices.ContainsFunc(r.Needed(), func(id int64) bool {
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
