// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package backup

import (
	"context"
	"fmt"
	"math"
	"slices"

	"github.com/goddard-mq/goddard/internal/disk/archive"
	"github.com/goddard-mq/goddard/internal/text/dirname"
)

// Pruning is what has to be deleted so that only the newest backups are left.
type Pruning struct {
	Backups []Listed      // the oldest first
	Objects []archive.Ref // that no remaining backup needs
	// Spared is the number of backups that stay only because newer ones with their cluster name are not known to be of the same cluster.
	Spared int
	// Postponed is set by Apply if the objects stay until the next pruning, because a backup is running.
	Postponed bool
}

// PlanPruning returns what can be deleted if the newest backups of each cluster are kept, and the newest one that lacks no messages.
// That includes the objects of interrupted backups.
func PlanPruning(ctx context.Context, a *archive.Archive, keep int) (*Pruning, error) {
	return planPruning(ctx, a, keep, Identity.Owns)
}

// PlanScheduledPruning is like PlanPruning for the backups of one cluster. Other clusters have their own schedules.
func PlanScheduledPruning(ctx context.Context, a *archive.Archive, keep int, cluster Identity) (*Pruning, error) {
	p, err := planPruning(ctx, a, keep, Identity.replacedBy)
	if err == nil { // Apply spares the objects of the backups that stay.
		p.Backups = slices.DeleteFunc(p.Backups, func(l Listed) bool { return !cluster.Owns(l.Manifest) })
	}
	return p, err
}

// PlanPruningByName is like PlanPruning, but treats all clusters with the same name as one.
func PlanPruningByName(ctx context.Context, a *archive.Archive, keep int) (*Pruning, error) {
	return planPruning(ctx, a, keep, sameName)
}

func sameName(id Identity, m *Manifest) bool { return id.name == m.Cluster }

// replaced reports whether the cluster of a backup has enough newer ones. Only a complete backup replaces a complete one.
func replaced(m *Manifest, newer []Listed, keep int, owns func(Identity, *Manifest) bool) bool {
	id, lastComplete := m.Identity(), m.Complete()
	for _, l := range newer {
		if !owns(id, l.Manifest) {
			continue
		}
		keep--
		if lastComplete = lastComplete && !l.Manifest.Complete(); keep <= 0 && !lastComplete {
			return true
		}
	}
	return false
}

func planPruning(ctx context.Context, a *archive.Archive, keep int, owns func(Identity, *Manifest) bool) (*Pruning, error) {
	list, err := List(ctx, a)
	if err != nil {
		return nil, err
	}
	for _, l := range list {
		if l.Err != nil {
			return nil, fmt.Errorf("nothing is deleted, because it is not known what backup %s needs: %w. Delete that object first", l.ID, l.Err)
		}
	}
	p, needed := new(Pruning), map[string]bool{}
	// Backups from the future stay, but replace no others. Otherwise each new backup would be deleted until the clock gets there.
	dated := slices.DeleteFunc(slices.Clone(list), func(l Listed) bool { return l.Manifest.fromFuture(a.Now()) })
	for i, l := range list {
		newer := dated[min(i+1, len(dated)):]
		if replaced(l.Manifest, newer, keep, owns) {
			p.Backups = append(p.Backups, l)
			continue
		}
		if replaced(l.Manifest, newer, keep, sameName) {
			p.Spared++
		}
		for _, o := range l.Manifest.objects() {
			needed[dirname.Fold(o.Name)] = true
		}
	}
	for _, dir := range objectDirs {
		if err := a.List(ctx, dir, func(ref archive.Ref) {
			if !needed[dirname.Fold(ref.Name)] && archive.HasHash(ref.Name) { // other files are not ours
				p.Objects = append(p.Objects, ref)
			}
		}); err != nil {
			return nil, err
		}
	}
	return p, nil
}

// Apply deletes the manifests first, so that each backup that is listed stays complete. Backups may run meanwhile, and may have ended
// since the plan was made. Afterwards, Objects has what was deleted.
func (p *Pruning) Apply(ctx context.Context, a *archive.Archive) error {
	for _, l := range p.Backups {
		if err := a.Delete(ctx, l.ref.Name); err != nil {
			return err
		}
	}
	if len(p.Objects) == 0 {
		return nil
	}
	l, err := acquire(ctx, a, pruneLock, p.Objects...)
	if err != nil {
		return err
	}
	defer l.release()
	if running, err := liveLocks(ctx, a, createLock); err != nil || len(running) > 0 {
		p.Objects, p.Postponed = nil, len(running) > 0
		return err
	}
	now, err := PlanPruning(ctx, a, math.MaxInt)
	if err != nil {
		return err
	}
	unused := map[archive.Ref]bool{}
	for _, ref := range now.Objects {
		unused[ref] = true
	}
	p.Objects = slices.DeleteFunc(p.Objects, func(ref archive.Ref) bool { return !unused[ref] })
	for _, ref := range p.Objects {
		if !l.held() {
			return errLockLapsed
		}
		if err := a.Delete(ctx, ref.Name); err != nil {
			return err
		}
	}
	return nil
}

// checkPresent returns an error unless the archive lists all objects of a backup. A Pruning that began before the backup may have deleted some.
func checkPresent(ctx context.Context, a *archive.Archive, m *Manifest) error {
	have := map[archive.Ref]bool{}
	for _, dir := range objectDirs {
		if err := a.ListReadable(ctx, dir, func(ref archive.Ref) { have[ref.Folded()] = true }); err != nil {
			return err
		}
	}
	for _, o := range m.objects() {
		if !have[o.Folded()] {
			return fmt.Errorf("%w: something has deleted or changed it during the backup, or moved it to a cold storage class", a.Damaged(o.Name, archive.ErrMissing))
		}
	}
	return nil
}
