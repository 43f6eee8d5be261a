// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package subgroup

// A removal takes three steps at the master:
//
//	1. The subgroup is marked with Removing.
//	2. Its offsets, leases and retry topics are deleted, like those of a consumer group.
//	3. The subgroup leaves the table.
//
// After an error, a crash or a failover, the master repeats steps 2 and 3 for each marked subgroup.

import (
	"context"
	"log/slog"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/background"
	"github.com/goddard-mq/goddard/internal/observe/faultlog"
)

// retryPause is the time between two attempts to finish a removal.
const retryPause = time.Second

// Remove deletes subgroups at the master, with their offsets, leases and retry topics. It ignores unknown names, and
// blocks until the removal is durable. After an error, a crash or a failover, the master finishes the removal of the
// subgroups that are marked with Removing.
//
// Do not remove a subgroup only because it has no consumers right after a failover. They may not have found the new
// master yet.
func (t *Table) Remove(names ...string) error {
	t.removing.Lock()
	defer t.removing.Unlock()
	err := t.removeLocked(names)
	if err != nil {
		background.Notify(t.wake)
	}
	return err
}

func (t *Table) removeLocked(names []string) error {
	var known []string
	for _, name := range names {
		if t.Get(name) != nil {
			known = append(known, name)
		}
	}
	if len(known) == 0 {
		return nil
	}
	err := t.commit(func(now *snapshot) (change, error) {
		c := change{}
		for _, name := range known {
			marked := *now.byName[name]
			marked.Removing = true
			c[name] = &marked
		}
		return c, nil
	})
	if err != nil {
		return err
	}
	removed := change{}
	for _, name := range known {
		if err := t.d.State.RemoveGroup(name, true); err != nil {
			return err
		}
		removed[name] = nil
	}
	return t.commit(func(*snapshot) (change, error) { return removed, nil })
}

// run finishes interrupted removals, and removes the broadcast members of deleted groups, until ctx ends.
func (t *Table) run(ctx context.Context) error {
	var fault faultlog.Fault
	for ctx.Err() == nil {
		if err := t.removeAbandoned(); err != nil {
			fault.Failed(t.d.Logger, slog.LevelWarn, "cannot remove a subgroup, retrying", "err", err)
			background.Wait(ctx, retryPause, nil)
			continue
		}
		fault.Resolved(t.d.Logger, "all removals of subgroups are finished")
		select {
		case <-ctx.Done():
		case <-t.wake:
		}
	}
	return nil
}

func (t *Table) removeAbandoned() error {
	t.removing.Lock()
	defer t.removing.Unlock()
	var names []string
	for _, g := range t.All() {
		if g.Removing || (g.Kind == Member && !t.d.Groups.Exists(g.Base)) {
			names = append(names, g.Name)
		}
	}
	return t.removeLocked(names)
}
