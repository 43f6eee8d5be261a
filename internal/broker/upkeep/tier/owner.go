// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package tier

// A mirror has the catalog of its source, and so the same place. If both are given one archive, each would delete the objects that only the
// other one knows. So the place records its owner, and only the owner uploads and deletes.

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"

	"github.com/goddard-mq/goddard/internal/disk/archive"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
)

// firstSite is the owner of a place whose group was never a mirror. The name of the place is random, so there is only one such group.
const firstSite = "origin"

func (t *Tier) site() string { return cmp.Or(t.d.Site, firstSite) }

// ErrNotOwner is wrapped by the errors about a place that belongs to another cluster.
var ErrNotOwner = errors.New("the tiered store belongs to another cluster")

func (t *Tier) notOwner(place string) error {
	return fmt.Errorf("%w: give this cluster a tieredStoreURL of its own. If the other cluster will never use %s again, delete the object %s there",
		ErrNotOwner, t.d.Archive, place+archive.OwnerName)
}

// claim returns an error unless this site owns a place. A place without an owner, as from an earlier release or a restore, becomes its own.
func (t *Tier) claim(ctx context.Context, place string) error {
	owner, err := t.d.Archive.Claim(ctx, place, t.site())
	if err == nil && owner != t.site() {
		return t.notOwner(place)
	}
	return err
}

// lastUse is the content of config/tieredStore.json. A site that returns as a mirror may have been given another archive: see Closed.
type lastUse struct {
	URL  string `json:"url"`
	Site string `json:"site"`
}

func lastUsePath(root string) string { return filepath.Join(root, "config", "tieredStore.json") }

// noteUseLocked writes lastUse once after each start. The caller holds Tier.saving. After a failure, the next call tries again.
func (t *Tier) noteUseLocked() {
	if !t.noted && t.d.Archive != nil {
		t.noted = vfs.ReplaceFile(t.d.FS, lastUsePath(t.d.Root), javajson.Marshal(&lastUse{t.d.Archive.String(), t.site()}, javajson.Standard)) == nil
	}
}
