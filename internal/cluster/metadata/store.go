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
	"sync/atomic"
	"time"

	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/vsync"
)

// Options configures a Store.
type Options struct {
	Dir    string           // of its files, which are created with the first change; "": none are kept
	FS     vfs.FS           // nil: vfs.Private
	Logger *slog.Logger     // nil: none
	Now    func() time.Time // the time of day; nil: time.Now
	// InCluster is set if Follow will be called soon. Until then, changes wait.
	InCluster bool
	// Restoring lets all kinds use the Reserved room, as the table in a backup may have done.
	Restoring bool
}

// ownSource begins the source of a table that no controller has.
const ownSource = "own-"

// Store is the metadata as a server knows it. All methods may be called concurrently. Only Change, Sync and WaitCurrent block.
type Store struct {
	now       func() time.Time
	log       *slog.Logger
	changes   atomic.Int64 // see Revision
	restoring bool         // see Options

	writing vsync.Mutex // held from the decision on an update until it is applied; before mu
	file    file

	mu       vsync.RWMutex
	table    Table
	source   string
	cluster  Cluster // nil: none
	standing standing
	changed  chan struct{} // closed and replaced when table or standing change
	watchers map[*Watcher]struct{}
}

// standing is who decides the changes of a Store.
type standing int

const (
	alone     standing = iota // the Store itself
	undecided                 // not known yet
	following                 // the controllers
)

// Open reads the files of a Store. The caller closes it.
func Open(o Options) (*Store, error) {
	s := InMemory()
	s.log = cmp.Or(o.Logger, s.log)
	s.file = file{fs: cmp.Or(o.FS, vfs.Private), dir: o.Dir, log: s.log}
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
	return s, nil
}

// InMemory returns an empty Store without files.
func InMemory() *Store {
	return &Store{now: time.Now, log: slog.New(slog.DiscardHandler), changed: make(chan struct{}), watchers: map[*Watcher]struct{}{}}
}

// Now returns the time of day with which changes are dated.
func (s *Store) Now() time.Time { return s.now() }

// Close closes the files.
func (s *Store) Close() error {
	s.writing.Lock()
	defer s.writing.Unlock()
	return s.file.close()
}

// Revision returns a number that increases whenever an entry changes. It takes no lock. It is not comparable with Entry.Revision.
func (s *Store) Revision() int64 { return s.changes.Load() }

// Shared reports whether the controllers decide the changes. It is false for a server without a controller, and until all servers of a
// cluster have a version that knows the metadata.
func (s *Store) Shared() bool {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.standing == following || s.standing == undecided && s.isCopyLocked()
}

// isCopyLocked reports whether the table came from controllers.
func (s *Store) isCopyLocked() bool { return s.source != "" && !strings.HasPrefix(s.source, ownSource) }

// Get returns an entry, and whether it exists. For a recorded deletion it returns this entry and false.
func (s *Store) Get(kind Kind, key string) (Entry, bool) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	if e := s.table.entries[name{kind, key}]; e != nil {
		return *e, !e.Deleted
	}
	return Entry{}, false
}

// List returns the entries of a kind without deletions, sorted by key.
func (s *Store) List(kind Kind) []Entry { return s.ListPrefix(kind, "") }

// ListPrefix is like List for the keys that begin with a prefix.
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

// Dump returns all entries, with secrets and recorded deletions, sorted by kind and key.
func (s *Store) Dump() []Entry {
	s.mu.RLock()
	list := s.table.Since(0).Entries
	s.mu.RUnlock()
	slices.SortFunc(list, compareEntries)
	return list
}

// changeTimeout limits Change and Sync if their context has no deadline.
const changeTimeout = 10 * time.Second

// Change makes all of ops or none, and returns the revision of the table. Then the change is durable, and this Store has it. Other servers
// have it some milliseconds later. See ErrConflict, ErrInvalid and ErrUnavailable.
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

// WithRequest returns a context for the change that the request of a tool causes. Of the changes with the same id, the controllers make only the
// first. A tool that gets no response asks another server, and the first server may read the request much later.
func WithRequest(ctx context.Context, id uint64) context.Context {
	return context.WithValue(ctx, requestKey{}, id)
}

// Sync returns when this Store has all changes that were made anywhere before the call.
func (s *Store) Sync(ctx context.Context) error {
	_, err := s.Change(ctx)
	return err
}

// changeAlone makes a change without controllers. The caller holds writing.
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

// whole returns the whole table. The caller holds writing.
func (s *Store) whole() Update {
	u := s.table.Since(0)
	u.Source = s.source
	return u
}

// apply changes the table in memory and notifies the watchers. The caller holds writing.
func (s *Store) apply(u *Update) {
	s.mu.Lock()
	defer s.mu.Unlock()
	before := s.table.entries
	s.source = u.Source
	s.table.update(u)
	s.changes.Add(1)
	for w := range s.watchers {
		for _, e := range u.Entries {
			w.add(e)
		}
		if u.Whole {
			for n := range before {
				if s.table.entries[n] == nil { // the record of its deletion is forgotten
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

// WaitCurrent blocks until it is known who decides changes, and the Store has what the controller of this server has. The error wraps
// ErrUnavailable.
func (s *Store) WaitCurrent(ctx context.Context) error {
	return s.wait(ctx, func() bool { return s.standing != undecided })
}

// wait blocks until done returns true. done is called with mu held.
func (s *Store) wait(ctx context.Context, done func() bool) error {
	for {
		s.mu.RLock()
		ok, changed := done(), s.changed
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
