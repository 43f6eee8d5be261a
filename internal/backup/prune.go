// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package backup

import (
	"context"
	"fmt"

	"github.com/goddard-mq/goddard/internal/disk/archive"
)

// Pruning is what has to be deleted so that only the newest backups are left.
type Pruning struct {
	Backups []Listed      // the oldest first
	Objects []archive.Ref // that no remaining backup needs
}

// PlanPruning returns what can be deleted if the newest backups of each cluster are kept, and the newest one that lacks no messages.
// That includes the objects of interrupted backups, so no Create may run until the Pruning is applied.
func PlanPruning(ctx context.Context, a *archive.Archive, keep int) (*Pruning, error) {
	list, err := List(ctx, a)
	if err != nil {
		return nil, err
	}
	left, lastComplete := map[string]int{}, map[string]*Manifest{}
	for _, l := range list {
		if l.Err != nil {
			return nil, fmt.Errorf("nothing is deleted, because it is not known what backup %s needs: %w. Delete that object first", l.ID, l.Err)
		}
		if left[l.Manifest.Cluster]++; l.Manifest.Complete() {
			lastComplete[l.Manifest.Cluster] = l.Manifest
		}
	}
	p, needed := new(Pruning), map[string]bool{}
	for _, l := range list {
		if left[l.Manifest.Cluster]--; left[l.Manifest.Cluster] >= keep && l.Manifest != lastComplete[l.Manifest.Cluster] {
			p.Backups = append(p.Backups, l)
			continue
		}
		for _, o := range l.Manifest.objects() {
			needed[o.Name] = true
		}
	}
	for _, dir := range []string{logsDir, stateDir, topicsDir} {
		if err := a.List(ctx, dir, func(ref archive.Ref) {
			if !needed[ref.Name] && archive.HasHash(ref.Name) { // other files are not ours
				p.Objects = append(p.Objects, ref)
			}
		}); err != nil {
			return nil, err
		}
	}
	return p, nil
}

// Apply deletes the manifests first, so that each backup that is listed stays complete.
func (p *Pruning) Apply(ctx context.Context, a *archive.Archive) error {
	for _, l := range p.Backups {
		if err := a.Delete(ctx, l.ref.Name); err != nil {
			return err
		}
	}
	for _, ref := range p.Objects {
		if err := a.Delete(ctx, ref.Name); err != nil {
			return err
		}
	}
	return nil
}

// checkPresent returns an error unless the archive lists all objects of a backup. A Pruning may have deleted them while they were collected.
func checkPresent(ctx context.Context, a *archive.Archive, m *Manifest) error {
	have := map[archive.Ref]bool{}
	for _, dir := range []string{logsDir, stateDir, topicsDir} {
		if err := a.List(ctx, dir, func(ref archive.Ref) { have[ref] = true }); err != nil {
			return err
		}
	}
	for _, o := range m.objects() {
		if !have[o.Ref] {
			return fmt.Errorf("%w: something has deleted or changed it during the backup", a.Damaged(o.Name, archive.ErrMissing))
		}
	}
	return nil
}
