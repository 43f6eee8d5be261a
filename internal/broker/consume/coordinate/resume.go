// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package coordinate

// A new coordinator continues a group from the latest state that any master has saved.

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/goddard-mq/goddard/internal/parallel"
	"github.com/goddard-mq/goddard/internal/routing/coordinator"
	"github.com/goddard-mq/goddard/internal/sleep"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// save records the present state of a group. The masters get it with the next roster. The caller holds Coordinator.mu.
func (g *group) save() {
	// The time keeps the order if a coordinator could not learn the last version.
	g.lastSaved = max(g.lastSaved+1, time.Now().UnixMilli())
	g.saved = &protocol.SavedGroup{
		Version:    g.lastSaved,
		Stable:     g.phase == protocol.PhaseStable,
		Generation: g.generation,
		Protocol:   g.protocol,
		Leader:     g.leader,
	}
	for _, m := range g.members {
		g.saved.Members = append(g.saved.Members, protocol.SavedMember{ID: m.id, Joined: m.joined, Assigned: m.assigned})
	}
}

// Saved returns what this master has saved of a group. It returns an error while it coordinates the group itself.
func (c *Coordinator) Saved(name string) (*protocol.SavedGroup, error) {
	if c.Has(name) {
		return nil, errStillCoordinated(c.d.Broker)
	}
	return later(new(protocol.SavedGroup), c.d.Saved.table.Get(name)), nil
}

// later returns the later of two states. b may be nil.
func later(a, b *protocol.SavedGroup) *protocol.SavedGroup {
	if b != nil && b.Version > a.Version {
		return b
	}
	return a
}

// Run continues the saved groups that fall to this master, until ctx ends. Otherwise the sessions of members that never
// return would not begin to run out.
func (c *Coordinator) Run(ctx context.Context) error {
	for sleep.For(ctx, coordinator.Refresh) {
		if c.d.Refusal() == nil {
			// After an error, another broker is responsible, or the next round tries again.
			parallel.Each(maxCalls, c.d.Saved.expire(), func(_ int, name string) { _ = c.resume(name) })
		}
	}
	return nil
}

// resume continues a group that has no members here, if it had some at its last coordinator. It returns an error unless
// this broker is the one to coordinate the group. It may block.
func (c *Coordinator) resume(name string) error {
	if err := c.responsible(name); err != nil {
		return err
	}
	if c.Has(name) || !c.d.Saved.durable() {
		return nil
	}
	saved, err := c.savedElsewhere(name)
	if err != nil {
		return err
	}
	if later(saved, c.d.Saved.table.Get(name)).Version > 0 {
		_ = c.d.Saved.prepare() // The group also works without records.
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	// The own state is read last, because the group may have begun and ended here meanwhile.
	saved = later(saved, c.d.Saved.table.Get(name))
	if c.groups[name] != nil || saved.Version == 0 {
		return nil
	}
	if len(saved.Members) == 0 {
		c.d.Saved.put(name, saved) // This master may have missed the end.
		return nil
	}
	g, err := c.begin(name)
	if err == nil {
		g.restore(saved)
	}
	return err
}

// savedElsewhere returns the latest state of a group at the other masters that respond. It blocks.
func (c *Coordinator) savedElsewhere(name string) (*protocol.SavedGroup, error) {
	masters, err := c.d.Masters(c.d.Background.Ending())
	if err != nil {
		return nil, protocol.ErrNotCoordinator.Refuse("%v", err)
	}
	ctx, cancel := context.WithTimeout(c.d.Background.Ending(), publishTimeout)
	defer cancel()
	names := slices.Collect(maps.Keys(masters))
	found := make([]*protocol.SavedGroup, len(names))
	errs := make([]error, len(names))
	parallel.Each(maxCalls, names, func(i int, broker string) {
		if broker != c.d.Broker {
			found[i], errs[i] = c.d.Peers.Saved(ctx, masters[broker], name)
		}
	})
	latest := new(protocol.SavedGroup)
	for i, err := range errs {
		if errors.Is(err, protocol.ErrNotCoordinator) {
			return nil, err
		}
		latest = later(latest, found[i])
	}
	return latest, nil
}

// restore loads the saved state into a new group. Each member gets a whole session to return. The caller holds Coordinator.mu.
func (g *group) restore(saved *protocol.SavedGroup) {
	g.saved, g.lastSaved = saved, saved.Version
	g.generation = saved.Generation
	g.protocol = saved.Protocol
	g.leader = saved.Leader
	g.phase = protocol.PhaseStable
	for _, s := range saved.Members {
		if s.Joined != nil && checkJoin(s.Joined) == nil && g.admits(s.Joined, nil) == nil {
			m := g.newMember(s.ID, s.Joined)
			m.assigned = s.Assigned
			g.members = append(g.members, m)
		}
	}
	g.noteChange()
	g.c.d.Logger.Info("a group continues at this coordinator", "group", g.name, "generation", g.generation, "members", len(g.members))
	if len(g.members) == 0 {
		g.end(errUnknown)
	} else if !saved.Stable || len(g.members) < len(saved.Members) {
		g.rebalance()
	}
}
