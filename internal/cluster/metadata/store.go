// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package metadata

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"time"

	"github.com/goddard-mq/goddard/internal/disk/statefile"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/vsync"
)

// Options configures a Store.
type Options struct {
	// Dir is the directory for the files of the Store, which are created at the first change. If it is "", the Store
	// keeps no files.
	Dir string
	// FS is the file system. If it is nil, vfs.Private is used.
	FS vfs.FS
	// Logger receives the log. If it is nil, nothing is logged.
	Logger *slog.Logger
	// Now returns the time of day. If it is nil, time.Now is used.
	Now func() time.Time
	// InCluster is true if the caller will call Follow soon. Changes wait until then.
	InCluster bool
	// Replaceable is true if the server has joined its cluster earlier, so that the controllers have all entries. Open
	// then sets damaged files aside, and returns an empty Store. Otherwise damaged files are an error.
	Replaceable bool
	// Restoring lets entries of all kinds use the room that is Reserved for users, because the table in a backup may
	// have used that room.
	Restoring bool
}

// ownSource is the prefix of the source of a table that a server has created by itself, without controllers.
const ownSource = "own-"

// Store is one server's copy of the metadata. All methods may be called concurrently. Only Change, Sync, Scrub and
// WaitCurrent block.
type Store struct {
	now func() time.Time
	log *slog.Logger
	// restoring is Options.Restoring.
	restoring bool
	// lost is true if Open has set damaged files aside.
	lost bool

	// writing is held from the moment an update is decided until it is applied. It is locked before mu.
	writing vsync.Mutex
	file    file

	mu     vsync.RWMutex
	table  Table
	source string
	// cluster leads to the controllers. It is nil if the server has none.
	cluster  Cluster
	standing standing
	// changed is closed, and replaced by a new channel, whenever table or standing changes.
	changed  chan struct{}
	watchers map[*Watcher]struct{}
}

// standing says who decides the changes of a Store.
type standing int

const (
	alone     standing = iota // The Store itself decides.
	undecided                 // It is not known yet who decides.
	following                 // The controllers decide.
)

// Open reads the files of a Store. The caller must close the Store.
func Open(o Options) (*Store, error) {
	s := InMemory()
	s.log = cmp.Or(o.Logger, s.log)
	s.file = file{fs: cmp.Or(o.FS, vfs.Private), dir: o.Dir, log: s.log, replaceable: o.Replaceable}
	s.restoring = o.Restoring
	if o.Now != nil {
		s.now = o.Now
	}
	if o.InCluster {
		s.standing = undecided
	}
	err := s.file.open(func(u *Update) {
		s.source = u.Source
		s.table.update(u)
	})
	if err != nil {
		return nil, fmt.Errorf("open the metadata: %w", err)
	}
	if s.file.lost {
		s.source = ""
		s.table = Table{}
		s.lost = true
	}
	return s, nil
}

// Scrub verifies the files, and writes them again from memory if they are damaged or have no checksum.
func (s *Store) Scrub() statefile.Finding {
	s.writing.Lock()
	defer s.writing.Unlock()
	return s.file.scrub(s.whole)
}

// InMemory returns an empty Store without files.
func InMemory() *Store {
	return &Store{
		now:      time.Now,
		log:      slog.New(slog.DiscardHandler),
		changed:  make(chan struct{}),
		watchers: map[*Watcher]struct{}{},
	}
}

// Now returns the time of day that the Store uses for the timestamps of changes.
func (s *Store) Now() time.Time { return s.now() }

// Close closes the files.
func (s *Store) Close() error {
	s.writing.Lock()
	defer s.writing.Unlock()
	return s.file.close()
}

// Shared reports whether the controllers decide the changes. It returns false for a server without a controller. In a
// cluster, it returns false until all servers run a version that knows the metadata.
func (s *Store) Shared() bool {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.standing == following || (s.standing == undecided && s.isCopyLocked())
}

// isCopyLocked reports whether the table is a copy of a table that controllers keep.
func (s *Store) isCopyLocked() bool { return s.source != "" && !strings.HasPrefix(s.source, ownSource) }

// Get returns an entry, and whether it exists. For a deleted entry, it returns the record of the deletion and false.
func (s *Store) Get(kind Kind, key string) (Entry, bool) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	if e := s.table.entries[name{kind, key}]; e != nil {
		return *e, !e.Deleted
	}
	return Entry{}, false
}

// List returns the entries of a kind, sorted by key. It leaves out recorded deletions.
func (s *Store) List(kind Kind) []Entry { return s.ListPrefix(kind, "") }

// ListPrefix is like List, but returns only the entries whose key begins with prefix.
func (s *Store) ListPrefix(kind Kind, prefix string) (list []Entry) {
	s.mu.RLock()
	for key, e := range s.table.index.byKind[kind] {
		if !e.Deleted && strings.HasPrefix(key, prefix) {
			list = append(list, *e)
		}
	}
	s.mu.RUnlock()
	slices.SortFunc(list, compareEntries)
	return list
}

// Dump returns all entries, including secrets and recorded deletions, sorted by kind and key.
func (s *Store) Dump() []Entry {
	s.mu.RLock()
	list := s.table.Since(0).Entries
	s.mu.RUnlock()
	slices.SortFunc(list, compareEntries)
	return list
}

// changeTimeout is the timeout of Change and Sync if their context has no deadline.
const changeTimeout = 10 * time.Second

// Change applies either all of ops or none of them, and returns the revision of the table. When it returns without an
// error, the change is durable and visible in this Store. Other servers see the change a few milliseconds later. The
// error may wrap ErrConflict, ErrInvalid or ErrUnavailable.
func (s *Store) Change(ctx context.Context, ops ...Op) (revision int64, err error) {
	for _, op := range ops {
		if op.err != nil {
			return 0, fmt.Errorf("%w: %s %.100q: %w", ErrInvalid, op.Kind, op.Key, op.err)
		}
	}
	if _, limited := ctx.Deadline(); !limited {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, changeTimeout)
		defer cancel()
	}
	c := &Change{Ops: ops, Time: s.now().UnixMilli()}
	if !c.Empty() {
		c.Request, _ = ctx.Value(requestKey{}).(uint64)
	}
	for {
		if err := s.WaitCurrent(ctx); err != nil {
			return 0, err
		}
		s.writing.Lock()
		s.mu.RLock()
		standing, cluster := s.standing, s.cluster
		s.mu.RUnlock()
		if standing == alone {
			defer s.writing.Unlock()
			return s.changeAlone(c)
		}
		s.writing.Unlock()
		if standing == following {
			return s.propose(ctx, cluster, c)
		}
	}
}

type requestKey struct{}

// WithRequest returns a context for the change that a tool has requested. id identifies the tool's request. Of all
// changes with the same id, the controllers make only the first. This is needed because a tool that gets no response
// asks another server, while the first server may still read the request much later.
func WithRequest(ctx context.Context, id uint64) context.Context {
	return context.WithValue(ctx, requestKey{}, id)
}

// Sync blocks until this Store has all changes that any server has made before the call.
func (s *Store) Sync(ctx context.Context) error {
	_, err := s.Change(ctx)
	return err
}

// changeAlone makes a change without controllers. The caller holds s.writing.
func (s *Store) changeAlone(c *Change) (int64, error) {
	if _, err := s.table.Admit(c, 0); err != nil && !s.restoring {
		return s.table.revision, err
	}
	changed, err := s.table.decide(c)
	if len(changed) == 0 {
		return s.table.revision, err
	}
	u := &Update{Source: s.source, Revision: s.table.revision + 1, Entries: changed}
	if !strings.HasPrefix(u.Source, ownSource) {
		u.Source = ownSource + rand.Text()[:10]
	}
	if err := s.file.write(u, s.whole); err != nil {
		return 0, fmt.Errorf("store the metadata: %w", err)
	}
	s.apply(u)
	return u.Revision, nil
}

// whole returns an update that holds the whole table. The caller holds s.writing.
func (s *Store) whole() Update {
	u := s.table.Since(0)
	u.Source = s.source
	return u
}

// apply changes the table in memory, and notifies the watchers. The caller holds s.writing.
func (s *Store) apply(u *Update) {
	s.mu.Lock()
	defer s.mu.Unlock()
	before := s.table.entries
	s.source = u.Source
	s.table.update(u)
	for w := range s.watchers {
		for _, e := range u.Entries {
			w.add(e)
		}
		if u.Whole {
			for n := range before {
				// The entry was deleted, and the controllers have already dropped the record of that deletion.
				if s.table.entries[n] == nil {
					w.add(Entry{Kind: n.kind, Key: n.key, Revision: u.Revision, Deleted: true})
				}
			}
		}
	}
	s.notifyLocked()
}

func (s *Store) notifyLocked() {
	close(s.changed)
	s.changed = make(chan struct{})
}

// WaitCurrent blocks until it is known who decides changes, and the Store has caught up with the controller of this
// server. If ctx ends first, the error wraps ErrUnavailable.
func (s *Store) WaitCurrent(ctx context.Context) error {
	return s.wait(ctx, func() bool { return s.standing != undecided })
}

// wait blocks until done returns true, or ctx ends. It calls done while it holds mu for reading.
func (s *Store) wait(ctx context.Context, done func() bool) error {
	for {
		s.mu.RLock()
		ok := done()
		changed := s.changed
		s.mu.RUnlock()
		if ok {
			return nil
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return ErrUnavailable
		}
	}
}
