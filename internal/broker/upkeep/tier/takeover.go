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
	c, newest := t.catalog.Load(), new(object)
	for _, a := range c.topics {
		if n := len(a.objects); n > 0 && a.objects[n-1].Number > newest.Number {
			newest = a.objects[n-1]
		}
	}
	if newest.Name == "" || t.d.Archive == nil || t.isCopy(newest) { // see CheckURL and Copies.Missing
		return nil
	}
	if err := t.lookFor(ctx, c.place, newest); isAnswer(err) {
		return err
	}
	return nil // the master has the same outage
}

// isCopy reports whether another site has uploaded an object. Then the catalog is no proof that this archive has ever had the object.
func (t *Tier) isCopy(o *object) bool { return t.d.Mirrored != nil && o.First < t.d.Mirrored() }
