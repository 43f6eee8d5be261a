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

	"github.com/goddard-mq/goddard/internal/broker/topic"
	"github.com/goddard-mq/goddard/internal/disk/archive"
	"github.com/goddard-mq/goddard/internal/disk/statefile"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/vsync"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Kind is the kind of the state records of the catalog.
const Kind = "tier"

// Deps holds the dependencies of a Tier.
type Deps struct {
	Logger  *slog.Logger
	FS      vfs.FS
	Root    string // of the store
	Group   string // name of the broker group
	Config  func() *Config
	Archive *archive.Archive // nil: none is configured
	Topics  *topic.Table
	Log     Log

	// Site identifies a cluster that is or was a mirror of the group, see owner.go. Mirrored returns the physical offset below which its log is a
	// copy. Both are zero for other clusters.
	Site     string
	Mirrored func() int64

	AllowJournal func() error // see statefile.TableOptions
}

// Log writes the changes of the catalog for the other brokers of the group.
type Log interface {
	// Allow returns an error until all brokers of the group understand the changes. It may block.
	Allow() error
	// Record writes a change if this broker is a master with slaves. It does not block. wait blocks until the change is committed, or
	// returns why it may not be.
	Record(change []byte) (wait func() error)
	// Save writes the files of all tables, and reports whether they contain the state records below a physical offset. It may block.
	Save(end int64) bool
}

// Tier is the tiered storage of a broker. The calls are: Open, store.Open, SetStore, the methods of a state.Table, Close. It implements
// store.Tier.
type Tier struct {
	d        Deps
	store    atomic.Pointer[store.Store] // nil while the store is opened
	catalog  atomic.Pointer[catalog]
	cache    *cache
	reads    reads
	uploads  uploads
	presence presence
	keeping  atomic.Bool // the last call of Keeps has returned an error

	saving  vsync.Mutex
	file    *statefile.Table // the records of its journal are changes
	hasFile bool             // guarded by saving
	noted   bool             // likewise: see noteUseLocked

	// committing is held from the record of a change until the catalog has it. A page or a file of the catalog must contain all changes whose
	// records were written before.
	committing vsync.Mutex

	mu        vsync.Mutex // held while the catalog is replaced
	uploading string      // the topic whose messages are being uploaded; "" after it was deleted
}

// Open reads the catalog. It does not access the archive.
func Open(d Deps) (*Tier, error) {
	t := &Tier{d: d, cache: newCache(func() int64 { return d.Config().CacheBytes })}
	t.uploads.wake = make(chan struct{}, 1)
	t.reads.init()
	if err := t.load(); err != nil {
		return nil, fmt.Errorf("read the catalog of tiered topics in %s: %w. Copy it from another broker of the group, or restore a backup", t.path(), err)
	}
	return t, nil
}

func (t *Tier) path() string {
	return filepath.Join(t.d.Root, filepath.FromSlash(protocol.BackupCatalogFile))
}

// SetStore is called when the store is open.
func (t *Tier) SetStore(s *store.Store) { t.store.Store(s) }

// Close ends the downloads and saves the catalog.
func (t *Tier) Close() error {
	t.cache.close()
	return t.save(t.file.Complete)
}

// settled returns the catalog with all changes whose records were committed before the call. It blocks.
func (t *Tier) settled() *catalog {
	t.committing.Lock()
	defer t.committing.Unlock()
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.catalog.Load()
}

// Apply applies a state record.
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

// pageRuns is the number of runs in a page, which then has about 4 MiB.
const pageRuns = 30_000

// Page returns a part of the catalog for a slave, and the key with which the next part is requested.
func (t *Tier) Page(after string) (page []byte, next string) {
	c := t.settled()
	if c.place == "" {
		return nil, ""
	}
	part, next := c.page(after, pageRuns)
	return part.encode(), next
}

// Restore replaces the catalog of a slave by the results of Page.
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

// RemoveTopic removes a topic from the catalog. The master deletes its objects later.
func (t *Tier) RemoveTopic(name string) {
	t.mu.Lock()
	c, interrupted := t.catalog.Load(), t.uploading == name
	if interrupted {
		t.uploading = ""
	}
	known := c.topics[name] != nil || interrupted && c.place != ""
	if known {
		// The slaves remove the topic, too. But the record of an upload can follow that of the deletion.
		deletion := &change{Place: c.place, Topics: []topicChange{{Name: name, Deleted: true}}}
		t.d.Log.Record(deletion.encode())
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

// commit makes a change on all brokers of the group. If name is not "", it is the topic in Tier.uploading. After an error the change may
// still reach the slaves, so it has to be repeated.
func (t *Tier) commit(c *change, name string) error {
	t.committing.Lock()
	defer t.committing.Unlock()
	unlessDeleted := func(do func()) error {
		t.mu.Lock()
		defer t.mu.Unlock()
		if name != "" && t.uploading != name {
			return errDeleted
		}
		do()
		return nil
	}
	var wait func() error
	if err := unlessDeleted(func() { wait = t.d.Log.Record(c.encode()) }); err != nil {
		return err
	}
	if err := wait(); err != nil {
		return fmt.Errorf("change the catalog: %w", err)
	}
	return unlessDeleted(func() { t.changeLocked(c) })
}

// Snapshot returns the file of the catalog and its objects, for a backup. The file is nil if there is no catalog.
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
	if found = listed(); !found || t.d.Archive == nil {
		return nil, found, errNoURL
	}
	if at.Offset == 0 { // if the whole archive is missing, its objects must not be taken for damaged ones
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
