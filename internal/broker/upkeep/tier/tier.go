// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package tier

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"path/filepath"
	"slices"
	"sync/atomic"

	"github.com/goddard-mq/goddard/internal/broker/state/statelog"
	"github.com/goddard-mq/goddard/internal/broker/table/offset"
	"github.com/goddard-mq/goddard/internal/broker/table/topic"
	"github.com/goddard-mq/goddard/internal/broker/upkeep/lost"
	"github.com/goddard-mq/goddard/internal/disk/archive"
	"github.com/goddard-mq/goddard/internal/disk/provenance"
	"github.com/goddard-mq/goddard/internal/disk/statefile"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/vsync"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Deps holds the dependencies of a Tier.
type Deps struct {
	Lost    *lost.Ledger // may be nil
	Logger  *slog.Logger
	FS      vfs.FS
	Root    string // is the root directory of the store
	Group   string // is the name of the broker group
	Config  func() *Config
	Archive *archive.Archive // is nil if no archive is configured
	Topics  *topic.Table
	Offsets *offset.Table // has the file that says which state records the tables contain
	Term    *statelog.Term

	// Site identifies this cluster if it is or was a mirror of another cluster; see owner.go. Mirrored returns the
	// physical offset below which the log was copied from that other cluster. Both have their zero value in a cluster
	// that was never a mirror.
	Site     string
	Mirrored func() int64

	Provenance *provenance.Keeper // decides which objects the broker may delete; see writer.go

	AllowJournal func() error // is passed on to the catalog's file; see statefile.TableOptions
}

// Tier is the tiered storage of a broker, and implements store.Tier. The broker makes its calls in this order: Open,
// store.Open, SetStore, the methods of a state.Component, and Close.
type Tier struct {
	d        Deps
	store    vsync.Pointer[store.Store] // is nil until SetStore is called
	catalog  vsync.Pointer[catalog]
	cache    *cache
	reads    reads
	uploads  uploads
	presence presence
	keeping  atomic.Bool // is true if the last call of Keeps returned an error

	// saving is held while the catalog is saved, and guards hasFile and noted.
	saving  vsync.Mutex
	file    *statefile.Table // stores the catalog; each record of its journal is one change
	hasFile bool             // is true if the catalog has a file on disk
	noted   bool             // is true if noteUseLocked has written lastUse since the start

	// committing is held from the moment when the state record of a change is written until the catalog has the change.
	// The reason is that a copy of the catalog, in a file or in a page for a slave, must contain all changes whose
	// records were written before the copy was made.
	committing vsync.Mutex

	mu        vsync.Mutex // is held while the catalog is replaced
	uploading string      // is the topic whose messages are being uploaded; deleting that topic sets it to ""
}

// Open reads the catalog. It does not access the archive.
func Open(d Deps) (*Tier, error) {
	t := &Tier{d: d, cache: newCache(func() int64 { return d.Config().CacheBytes })}
	t.uploads.wake = make(chan struct{}, 1)
	t.reads.init()
	if err := t.load(); err != nil {
		return nil, fmt.Errorf("read the catalog of tiered topics in %s: %w. Copy it from another broker of the "+
			"group, or restore a backup", t.path(), err)
	}
	return t, nil
}

func (t *Tier) path() string {
	return filepath.Join(t.d.Root, filepath.FromSlash(protocol.BackupCatalogFile))
}

// SetStore gives the Tier access to the store. It is called after store.Open has returned.
func (t *Tier) SetStore(s *store.Store) { t.store.Store(s) }

// Close ends the downloads and saves the catalog.
func (t *Tier) Close() error {
	t.cache.close()
	return t.save(t.file.Complete)
}

// settled returns the catalog with all changes whose records were committed before the call. It blocks while a change
// is being committed.
func (t *Tier) settled() *catalog {
	t.committing.Lock()
	defer t.committing.Unlock()
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.catalog.Load()
}

// Apply applies the change in a state record of the master to the catalog.
func (t *Tier) Apply(content []byte, _ int64) error {
	c, err := decodeChange(content)
	if err != nil {
		return fmt.Errorf("decode a change of the catalog of tiered topics: %w", err)
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.changeLocked(c)
	return nil
}

// pageRuns is the number of runs in one result of Page, which then has about 4 MiB. A run is the range of messages that
// one object has of one queue.
const pageRuns = 30_000

// Page returns a part of the catalog for a slave that copies the catalog. The slave passes next as after to get the
// following part.
func (t *Tier) Page(after string) (page []byte, next string) {
	c := t.settled()
	if c.place == "" {
		return nil, ""
	}
	part, next := c.page(after, pageRuns)
	return part.encode(), next
}

// Restore replaces the catalog of a slave with the pages that Page has returned at the master.
func (t *Tier) Restore(pages [][]byte) error {
	c := new(catalog)
	for _, page := range pages {
		if len(page) == 0 {
			continue
		}
		part, err := decodeChange(page)
		if err != nil {
			return fmt.Errorf("decode the master's catalog of tiered topics: %w", err)
		}
		c = c.with(part)
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if c.place != "" || t.catalog.Load().place != "" {
		t.replaceLocked(c)
	}
	return nil
}

// RemoveTopic removes a topic from the catalog. The master deletes the topic's objects from the archive later.
func (t *Tier) RemoveTopic(name string) {
	t.mu.Lock()
	c := t.catalog.Load()
	interrupted := t.uploading == name
	if interrupted {
		t.uploading = ""
	}
	known := c.topics[name] != nil || (interrupted && c.place != "")
	if known {
		// The slaves also remove the topic when they see its deletion. But the record of an upload can follow that
		// deletion in the log, so the catalog needs a deletion record of its own.
		deletion := &change{Place: c.place, Topics: []topicChange{{Name: name, Deleted: true}}}
		t.d.Term.Write(statelog.Tier, deletion.encode())
		t.changeLocked(deletion)
		t.uploads.garbage.Store(true)
	}
	t.mu.Unlock()
	if !known {
		return
	}
	if err := t.Flush(); err != nil {
		t.d.Logger.Error("the catalog on disk still has a deleted topic", "topic", name, "err", err)
	}
}

// errDeleted is returned if a topic was deleted while its messages were uploaded.
var errDeleted = errors.New("the topic was deleted")

// commit applies a change to the catalog on all brokers of the group. If name is not "", the change belongs to the
// upload of that topic, and fails if the topic was deleted meanwhile. After an error the change may still reach the
// slaves, so the caller has to repeat the change.
func (t *Tier) commit(c *change, name string) error {
	t.committing.Lock()
	defer t.committing.Unlock()
	if err := t.d.Term.Prepare(statelog.Tier); err != nil {
		return fmt.Errorf("change the catalog: %w", err)
	}
	unlessDeleted := func(do func()) error {
		t.mu.Lock()
		defer t.mu.Unlock()
		if name != "" && t.uploading != name {
			return errDeleted
		}
		do()
		return nil
	}
	var record statelog.Pending
	if err := unlessDeleted(func() { record = t.d.Term.Write(statelog.Tier, c.encode()) }); err != nil {
		return err
	}
	if err := record.Wait(); err != nil {
		return fmt.Errorf("change the catalog: %w", err)
	}
	return unlessDeleted(func() { t.changeLocked(c) })
}

// Snapshot returns the content of the catalog's file and the list of its objects, for a backup. file is nil if there is
// no catalog.
func (t *Tier) Snapshot() (file []byte, objects []protocol.BackupArchived) {
	c := t.catalog.Load()
	if c.place == "" {
		return nil, nil
	}
	all, _ := c.page("", math.MaxInt)
	for _, a := range all.Topics {
		for _, o := range a.Objects {
			objects = append(objects, protocol.BackupArchived{Name: o.Name, Size: o.Size})
		}
	}
	return all.encode(), objects
}

// ReadObject returns a part of an object, for a backup. found is false if the catalog does not have the object.
func (t *Tier) ReadObject(ctx context.Context, name string, at archive.Span) (data []byte, found bool, err error) {
	listed := func() bool {
		for _, a := range t.catalog.Load().topics {
			if slices.ContainsFunc(a.objects, func(o *object) bool { return o.Name == name }) {
				return true
			}
		}
		return false
	}
	found = listed()
	if !found || t.d.Archive == nil {
		return nil, found, errNoURL
	}
	// Check the archive first. If the whole archive is missing, the caller must not take its objects for damaged.
	if at.Offset == 0 {
		if err := t.d.Archive.Check(ctx); err != nil {
			return nil, true, fmt.Errorf("read the tiered store: %v", err)
		}
	}
	if data, err = t.d.Archive.ReadBytes(ctx, t.catalog.Load().place+name, at); err != nil && !listed() {
		return nil, false, nil
	}
	return data, true, err
}

var errNoURL = errors.New("tieredStoreURL is not set at this broker")
