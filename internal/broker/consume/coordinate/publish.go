// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package coordinate

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/goddard-mq/goddard/internal/parallel"
	"github.com/goddard-mq/goddard/internal/routing/coordinator"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

const (
	// renewal is the time after which an unchanged roster is sent again.
	renewal = 5 * time.Second
	// rosterLife is how long a master keeps a roster that is not renewed.
	rosterLife = 4 * renewal
	// publishTimeout is how long a coordinator waits for the other masters.
	publishTimeout = 2 * time.Second
	// maxCalls is the number of masters that get a roster at once.
	maxCalls = 16
)

// watch publishes the roster of a group, and gives the group up if another broker must coordinate it. It returns when
// the group has ended.
func (g *group) watch() {
	ticker := time.NewTicker(coordinator.Refresh)
	defer ticker.Stop()
	for renewed := time.Now(); ; {
		select {
		case <-g.c.d.Background.Ending().Done():
			g.giveUp(errStopping)
			return
		case <-g.changed:
		case <-ticker.C:
			if err := g.c.responsible(g.name); err != nil {
				g.giveUp(err)
			}
		}
		g.c.mu.Lock()
		ended := g.ended != nil
		g.c.mu.Unlock()
		renew := time.Since(renewed) >= renewal
		if renew {
			renewed = time.Now()
		}
		_ = g.publish(renew) // A refusal ends the group.
		if ended {
			return
		}
	}
}

// giveUp ends a group that still has members.
func (g *group) giveUp(reason error) {
	g.c.mu.Lock()
	defer g.c.mu.Unlock()
	if g.ended == nil {
		g.c.d.Logger.Info("this broker stops coordinating a group", "group", g.name, "reason", reason)
		g.end(reason)
	}
}

// publish sends the roster to all masters, unless they have it and renew is false. If a master refuses it, the group
// ends. The error says why the group has ended. It blocks.
func (g *group) publish(renew bool) error {
	g.publishing.Lock()
	defer g.publishing.Unlock()
	r, ended := g.roster(renew)
	// The members of a group that moves still work, so they stay listed until the next coordinator replaces them.
	if r == nil || errors.Is(ended, protocol.ErrNotCoordinator) {
		return ended
	}
	g.published = r.Version
	if err := g.c.send(r); err != nil && ended == nil {
		g.giveUp(err)
		return err
	}
	return ended
}

// roster returns the present roster, or nil if it need not be sent. The caller holds g.publishing.
func (g *group) roster(renew bool) (r *protocol.Roster, ended error) {
	g.c.mu.Lock()
	defer g.c.mu.Unlock()
	if g.published == g.version && !renew {
		return nil, g.ended
	}
	r = &protocol.Roster{Group: g.name, Coordinator: g.c.d.Broker, Run: g.run, Version: g.version}
	if g.saved != nil {
		r.SavedVersion, r.Saved = g.saved.Version, g.saved
	}
	topics := map[string]bool{}
	for _, m := range g.members {
		d := m.describe()
		d.Queues = m.assigned.Queues
		r.Members = append(r.Members, d)
		for _, name := range m.joined.Topics {
			topics[name] = true
		}
	}
	r.Topics = slices.Sorted(maps.Keys(topics))
	return r, g.ended
}

// send passes a roster to all masters, and returns why the group must end, or nil. A master that does not respond cannot
// stop the group, and gets the roster at a renewal.
func (c *Coordinator) send(r *protocol.Roster) error {
	masters, err := c.d.Masters(c.d.Background.Ending())
	if err != nil {
		return protocol.ErrNotCoordinator.Refuse("%v", err)
	}
	ctx, cancel := context.WithTimeout(c.d.Background.Ending(), publishTimeout)
	defer cancel()
	names := slices.Sorted(maps.Keys(masters))
	results := make([]error, len(names))
	parallel.Each(maxCalls, names, func(i int, name string) { results[i] = c.sendTo(ctx, name, masters[name], r) })
	var missing error
	for _, err := range results {
		switch {
		case errors.Is(err, protocol.ErrOtherProtocol), errors.Is(err, protocol.ErrNotCoordinable), errors.Is(err, protocol.ErrNotCoordinator):
			return err
		case errors.Is(err, protocol.ErrUnknownMember): // The members must drop their positions.
			return err
		case protocol.HasCode(err, protocol.SubscriptionGroupNotExist):
			missing = err
		}
	}
	if slices.Contains(results, nil) { // A group need not exist at all broker groups.
		return nil
	}
	return missing
}

// sendTo passes a roster to one master. The saved state can be large, so only a master that lacks it gets it.
func (c *Coordinator) sendTo(ctx context.Context, broker, addr string, r *protocol.Roster) error {
	brief := *r
	brief.Saved = nil
	receipt, err := c.d.Peers.Publish(ctx, broker, addr, &brief)
	if err == nil && receipt.Lacks {
		_, err = c.d.Peers.Publish(ctx, broker, addr, r)
	}
	return err
}
