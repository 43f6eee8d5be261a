// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package coordinate

import (
	"context"
	"crypto/rand"
	"log/slog"
	"slices"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/background"
	"github.com/goddard-mq/goddard/internal/routing/coordinator"
	"github.com/goddard-mq/goddard/internal/vsync"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

const (
	// gatherTime is how long a new group waits for members that start together.
	gatherTime = 500 * time.Millisecond
	// regatherTime replaces gatherTime if the group had members that no master has saved. They keep working until their
	// next heartbeat, which comes within 3 s by default.
	regatherTime = 3500 * time.Millisecond
	// promiseTime is how long a client may take to join with the id that it has asked for.
	promiseTime = 30 * time.Second
)

var (
	errUnknown     = protocol.ErrUnknownMember.Refuse("join it again")
	errRebalancing = protocol.ErrRebalancing.Refuse("join it again")
	errStopping    = protocol.ErrNotCoordinator.Refuse("it stops")
)

func errFenced(instance string) error {
	return protocol.ErrFencedInstance.Refuse("give each process its own instance id, and not %q", instance)
}

func errStillCoordinated(broker string) error {
	return protocol.ErrNotCoordinator.Refuse("the master of %q still does", broker)
}

// Peers sends requests to masters. addr is "" while a broker group has none. The methods block.
type Peers interface {
	// Publish passes a roster to Rosters.Apply at the master of a broker group, which may be this one.
	Publish(ctx context.Context, broker, addr string, r *protocol.Roster) (*protocol.RosterReceipt, error)
	// Saved calls Coordinator.Saved at another master.
	Saved(ctx context.Context, addr, group string) (*protocol.SavedGroup, error)
}

// Deps holds the dependencies of a Coordinator.
type Deps struct {
	Logger     *slog.Logger
	Background *background.Group
	Broker     string // the name of this broker group
	// Masters returns the broker groups that can coordinate. It may block.
	Masters func(context.Context) (coordinator.Masters, error)
	// Refusal returns why this broker cannot act as a master now, or nil. It must not block.
	Refusal func() error
	// Listed reports whether this broker lists members of a group. It must not block.
	Listed func(group string) bool
	Peers  Peers
	Saved  *Saved
}

// Coordinator keeps the members of the groups that this broker coordinates. All methods may be called concurrently. They
// keep their arguments, and the errors have a protocol.Cause.
type Coordinator struct {
	d Deps

	mu       vsync.Mutex
	groups   map[string]*group
	promised map[promise]bool
	bytes    int // of all groups
}

// promise is an id with which a new member may join.
type promise struct{ group, id string }

// New returns a Coordinator without groups.
func New(d Deps) *Coordinator {
	return &Coordinator{d: d, groups: map[string]*group{}, promised: map[promise]bool{}}
}

// responsible returns an error unless this broker is the one to coordinate a group. It may block.
func (c *Coordinator) responsible(name string) error {
	if err := c.d.Refusal(); err != nil {
		return protocol.ErrNotCoordinator.Refuse("%v", err)
	}
	masters, err := c.d.Masters(c.d.Background.Ending())
	if err != nil {
		return protocol.ErrNotCoordinator.Refuse("%v", err)
	}
	if broker := masters.Of(name); broker != c.d.Broker {
		return protocol.ErrNotCoordinator.Refuse("ask the master of %q", broker)
	}
	return nil
}

// Has reports whether this broker coordinates a group with members.
func (c *Coordinator) Has(name string) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.groups[name] != nil
}

// Join adds a member to a group, or renews its membership. It blocks until the next generation begins.
func (c *Coordinator) Join(req *protocol.JoinGroupBody) (*protocol.JoinedGroup, error) {
	if err := checkJoin(req); err != nil {
		return nil, err
	}
	if err := c.resume(req.Group); err != nil {
		return nil, err
	}
	if req.AsksForID && req.ID == "" && req.Instance == "" {
		return c.promise(req)
	}
	slices.Sort(req.Topics)
	added, w, err := c.join(req, c.d.Listed(req.Group))
	if err != nil {
		return nil, err
	}
	if added != nil { // All masters must know the member before it reads.
		if err := added.publish(false); err != nil {
			return nil, err
		}
	}
	return w.wait()
}

// promise returns an id for a new member. If a client without an id repeated a request that has timed out, the group
// would have it twice.
func (c *Coordinator) promise(req *protocol.JoinGroupBody) (*protocol.JoinedGroup, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.promised) >= maxPromised {
		return nil, protocol.Errorf(protocol.SystemBusy, "%d clients are about to join their groups: try again", maxPromised)
	}
	p := promise{req.Group, newID(req)}
	c.promised[p] = true
	time.AfterFunc(promiseTime, func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		delete(c.promised, p)
	})
	return &protocol.JoinedGroup{ID: p.id, Generation: protocol.NoGeneration}, nil
}

// join enters a request. added is the group if the member is new.
func (c *Coordinator) join(req *protocol.JoinGroupBody, hadMembers bool) (added *group, w waiter[protocol.JoinedGroup], err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	g, id := c.groups[req.Group], req.ID
	switch p := (promise{req.Group, id}); {
	case id == "":
		id = newID(req)
	case c.promised[p]:
		delete(c.promised, p)
	case g == nil:
		return nil, nil, c.errWithoutGroup(req.Group)
	default:
		m, err := g.sender(&req.GroupMember)
		if err == nil {
			w, err = g.rejoin(m, req)
		}
		return nil, w, err
	}
	if g == nil {
		if g, err = c.begin(req.Group); err != nil {
			return nil, nil, err
		}
		wait := gatherTime
		if hadMembers {
			wait = regatherTime
		}
		g.gathering = true
		g.setDeadline(wait, g.endJoining)
	}
	w, err = g.add(id, req)
	if len(g.members) == 0 {
		g.end(err)
	}
	return g, w, err
}

// begin creates a group, to which the caller adds members. The caller holds c.mu.
func (c *Coordinator) begin(name string) (*group, error) {
	if !c.d.Background.Begin() {
		return nil, errStopping
	}
	g := &group{c: c, name: name, run: rand.Text(), phase: protocol.PhaseJoining, changed: make(chan struct{}, 1)}
	if old := c.d.Saved.table.Get(name); old != nil {
		g.lastSaved = old.Version
	}
	c.groups[name] = g
	go func() {
		defer c.d.Background.Done()
		g.watch()
	}()
	return g, nil
}

// with calls use with a group while c.mu is held. It may block if the group has no members here.
func (c *Coordinator) with(name string, use func(*group) error) error {
	if err := c.d.Refusal(); err != nil {
		return protocol.ErrNotCoordinator.Refuse("%v", err)
	}
	if !c.Has(name) {
		if err := c.resume(name); err != nil {
			return err
		}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if g := c.groups[name]; g != nil {
		return use(g)
	}
	return c.errWithoutGroup(name)
}

// errWithoutGroup returns the response to a member whose group is not here. If the group has just been given up, the
// member must keep its place. The caller holds c.mu.
func (c *Coordinator) errWithoutGroup(name string) error {
	if saved := c.d.Saved.table.Get(name); saved != nil && len(saved.Members) > 0 {
		return protocol.ErrNotCoordinator.Refuse("the group moves")
	}
	return errUnknown
}

// Sync returns the assignment of a member. It blocks until the leader has sent the assignments, and the masters have saved them.
func (c *Coordinator) Sync(req *protocol.SyncGroupBody) (*protocol.CoordinatedGroup, error) {
	var w waiter[protocol.CoordinatedGroup]
	var synced *group
	err := c.with(req.Group, func(g *group) error {
		m, err := g.current(&req.GroupMember)
		if err == nil {
			synced = g
			w, err = g.sync(m, req.Assignments)
		}
		return err
	})
	if err != nil {
		return nil, err
	}
	own, err := w.wait()
	if err == nil {
		err = synced.publish(false)
	}
	return own, err
}

// Heartbeat renews the session of a member. The error says if it has to join again or, with from.Commits, if it must not
// commit. A member commits what it has finished before it joins again.
func (c *Coordinator) Heartbeat(from *protocol.GroupMember) error {
	return c.with(from.Group, func(g *group) error {
		m, err := g.current(from)
		if err != nil {
			return err
		}
		if m.stale && !from.Commits {
			g.remove(m, "its positions are from before a reset, from a deleted topic, or from lost messages")
			return errUnknown
		}
		if (from.Commits && g.phase == protocol.PhaseAssigning) || (!from.Commits && g.phase == protocol.PhaseJoining) {
			return errRebalancing
		}
		return nil
	})
}

// Leave removes a member, and blocks until the masters know that. A static member may be named by its instance alone.
// With from.Commits, the member is removed only at its next heartbeat.
func (c *Coordinator) Leave(from *protocol.GroupMember) error {
	var left *group
	err := c.with(from.Group, func(g *group) error {
		if holder := g.withInstance(from.Instance); holder != nil && from.ID == "" {
			from.ID = holder.id
		}
		m, err := g.sender(from)
		switch {
		case err != nil:
		case from.Commits:
			m.stale = true
		default:
			g.remove(m, "it has left")
			left = g
		}
		return err
	})
	if left != nil {
		_ = left.publish(false) // The member has left anyway.
	}
	return err
}

// Describe returns a group with its members. For a group without members, the error has protocol.ErrUnknownMember.
func (c *Coordinator) Describe(name string) (described *protocol.CoordinatedGroup, err error) {
	err = c.with(name, func(g *group) error {
		described = g.summary()
		for _, m := range g.members {
			d := m.describe()
			if g.phase == protocol.PhaseStable {
				d.Metadata, _ = metadataOf(m.joined, g.protocol)
				d.Assignment = m.assigned.Assignment
			}
			described.Members = append(described.Members, d)
		}
		return nil
	})
	return described, err
}

// List returns the groups that have members here, without the members, by name.
func (c *Coordinator) List() map[string]*protocol.CoordinatedGroup {
	c.mu.Lock()
	defer c.mu.Unlock()
	list := make(map[string]*protocol.CoordinatedGroup, len(c.groups))
	for name, g := range c.groups {
		list[name] = g.summary()
	}
	return list
}
