// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package tier

import (
	"context"
	"fmt"
)

// CheckURL implements state.Component.Lacks.
func (t *Tier) CheckURL() error {
	if needed, configured := t.Use(); needed && !configured {
		return fmt.Errorf("the group has messages in a tiered store, and %w", errNoURL)
	}
	return nil
}

// CheckArchive returns an error if the archive of a replica is not that of its master: it answers, but not with the newest object.
func (t *Tier) CheckArchive(ctx context.Context) error {
	c := t.catalog.Load()
	_, newest := c.outerObjects()
	if newest == nil || t.d.Archive == nil || t.isCopy(newest) { // see CheckURL and Copies.Missing
		return nil
	}
	if err := t.lookFor(ctx, c.place, newest); isAnswer(err) {
		return err
	}
	return nil // the master has the same outage
}

// ProbeArchive tries to read the oldest and the newest object, and returns how many of these two reads have succeeded.
// It blocks. Replicas with the same archive get the same result.
func (t *Tier) ProbeArchive(ctx context.Context) (reads int32, all bool) {
	c := t.catalog.Load()
	oldest, newest := c.outerObjects()
	for _, o := range []*object{oldest, newest} {
		if o != nil && t.lookFor(ctx, c.place, o) == nil {
			reads++
		}
	}
	return reads, reads == 2
}

// outerObjects returns the oldest and the newest object. Both are nil if the catalog is empty.
func (c *catalog) outerObjects() (oldest, newest *object) {
	for _, a := range c.topics {
		if len(a.objects) == 0 {
			continue
		}
		if first := a.objects[0]; oldest == nil || first.Number < oldest.Number {
			oldest = first
		}
		if last := a.objects[len(a.objects)-1]; newest == nil || last.Number > newest.Number {
			newest = last
		}
	}
	return oldest, newest
}

// isCopy reports whether another site has uploaded an object. Then the catalog is no proof that this archive has ever had the object.
func (t *Tier) isCopy(o *object) bool { return t.d.Mirrored != nil && o.First < t.d.Mirrored() }
