// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package provenance

import (
	"encoding/json"
	"fmt"
	"slices"

	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/vsync"
)

// Keeper holds the Record of a running store. A replica that begins empty gets all its data from its master, so it is
// a copy if that master is one. Calls of ServeAt, Restore and Lead must not overlap.
type Keeper struct {
	fsys   vfs.FS
	root   string
	site   string
	record vsync.Pointer[Record]
}

// page is what a master sends to its replicas.
type page struct {
	Record
	Site string `json:"site,omitempty"`
}

// Keep opens the Record like Open. site is the id of the mirror to which the store belongs, or "". empty is true if the
// store has no data yet. The Keeper is valid even after an error.
func Keep(fsys vfs.FS, root, site string, empty bool) (*Keeper, error) {
	k := &Keeper{fsys: fsys, root: root, site: site}
	r, err := Open(fsys, root)
	k.record.Store(&r)
	if !empty || r.IsCopy() {
		return k, err
	}
	r.Blank = true
	return k, k.replace(r)
}

// ServeAt records the address of the broker. It is called once, after Keep. The Record applies even after an error.
func (k *Keeper) ServeAt(a Address) error {
	before := k.Record()
	if before.Address == a {
		return nil
	}
	r := before.at(a)
	k.record.Store(&r)
	return k.replace(r)
}

// Record returns the present Record. A nil Keeper is that of an original.
func (k *Keeper) Record() Record {
	if k == nil {
		return Record{}
	}
	return *k.record.Load()
}

// Page returns the Record for Restore at a replica. There is no next page.
func (k *Keeper) Page(string) (content []byte, next string) {
	content, _ = json.Marshal(page{Record: k.Record(), Site: k.site}) // These types cannot fail.
	return content, ""
}

// Restore lets a blank store adopt the tokens of its master. A mirror adopts none from its source, because it has
// objects of its own. An unconfirmed store does the same, because a master that accepts it has shown where it belongs.
// pages is empty if the master runs an older release.
func (k *Keeper) Restore(pages [][]byte) error {
	own := k.Record()
	if (!own.Blank && !own.Unconfirmed) || len(pages) == 0 {
		return k.Lead()
	}
	var master page
	if err := json.Unmarshal(pages[0], &master); err != nil {
		return fmt.Errorf("decode the provenance of the master: %w", err)
	}
	hasTokens := master.IsCopy() || len(master.Former) > 0
	if (!hasTokens && !own.Unconfirmed) || (k.site != "" && k.site != master.Site) {
		return k.Lead()
	}
	if own.Unconfirmed && own.Token != master.Token && !slices.Contains(master.Former, own.Token) {
		master.Former = append(master.Former, own.Token) // It may have uploaded objects as the master.
	}
	master.Location = own.Location
	master.Address = own.Address
	master.Blank = false
	return k.replace(master.Record)
}

// Lead records that the store keeps its tokens from now on. It never fails, because a full disk must not stop a
// broker. A store that stays blank can only come to delete less.
func (k *Keeper) Lead() error {
	if r := k.Record(); r.Blank {
		r.Blank = false
		_ = k.replace(r)
	}
	return nil
}

// replace saves r, and then uses it.
func (k *Keeper) replace(r Record) error {
	if r.Location != (Location{}) {
		if err := r.save(k.fsys, k.root); err != nil {
			return err
		}
	}
	k.record.Store(&r)
	return nil
}
