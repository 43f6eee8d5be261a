// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package metadata

import (
	"bytes"
	"context"
	"errors"
	"log/slog"
	"slices"
	"time"

	"github.com/goddard-mq/goddard/internal/observe/faultlog"
)

// Cluster is the controller in the process of a Store.
type Cluster interface {
	// MetadataSince returns the update for a copy of a source with a revision: the whole table if the source is another one. The error is
	// ErrNotShared if the cluster cannot have a table yet, and ErrUnavailable if that is not known. It does not block.
	MetadataSince(source string, revision int64) (Update, error)
	// MetadataChanged has an element when MetadataSince may return something else.
	MetadataChanged() <-chan struct{}
	// BrokerGroups returns the broker groups with a broker on a server with a controller, each with the name of its broker cluster.
	BrokerGroups() map[string]string
	// MasterReplaced reports whether the controllers know the broker group, and its master is not on this server. The
	// result is at least as new as every update that MetadataSince has returned. It does not block.
	MasterReplaced(group string) bool
	// FinishedFormat returns the data format that all servers of the cluster must understand. It does not block.
	FinishedFormat() int
	// FormerSources returns the sources of the tables that the present table has continued after a recovery.
	FormerSources() []string
	// ChangeMetadata has a change decided, and returns the revision of the table after it. With ErrConflict, it returns the revision, too.
	ChangeMetadata(ctx context.Context, c *Change) (revision int64, err error)
}

// ErrNotShared means that a new cluster has not created its table yet.
var ErrNotShared = errors.New("the cluster shares no metadata until its first servers have joined")

// followRetry is the time after which a failed import or write is repeated.
const followRetry = 500 * time.Millisecond

// Follow keeps the Store a copy of the table of a cluster, until ctx ends.
func (s *Store) Follow(ctx context.Context, cluster Cluster) {
	s.mu.Lock()
	s.cluster = cluster
	s.mu.Unlock()
	s.stand(undecided)
	var fault faultlog.Fault
	for {
		var retry <-chan time.Time
		if err := s.catchUp(ctx, cluster); err == nil {
			fault.Resolved(s.log, "the copy of the cluster's metadata is up to date again")
		} else if ctx.Err() == nil {
			fault.Failed(s.log, slog.LevelWarn, "cannot update the copy of the cluster's metadata on this server, retrying", "err", err)
			retry = time.After(followRetry)
		}
		select {
		case <-ctx.Done():
			return
		case <-cluster.MetadataChanged():
		case <-retry:
		}
	}
}

// stand sets who decides changes. It waits for a change that the Store is deciding itself.
func (s *Store) stand(next standing) {
	s.writing.Lock()
	defer s.writing.Unlock()
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.standing != next {
		s.standing = next
		s.notifyLocked()
		for w := range s.watchers {
			w.wake()
		}
	}
}

// catchUp copies what the controller has.
func (s *Store) catchUp(ctx context.Context, cluster Cluster) error {
	s.mu.RLock()
	source, revision := s.source, s.table.revision
	s.mu.RUnlock()
	u, err := cluster.MetadataSince(source, revision)
	switch {
	case errors.Is(err, ErrNotShared):
		s.stand(alone)
		return nil
	case err != nil:
		return nil // MetadataChanged reports when there is an answer
	case u.Source != source:
		s.stand(undecided)
		if u, err = s.offer(ctx, cluster, u); err != nil {
			return err
		}
	case u.Revision <= revision: // lower while the controller reads its log after a start
		s.stand(following)
		return s.copy(nil)
	}
	err = s.copy(&u)
	s.stand(following)
	return err
}

// copy applies an update of the controller, or with nil repeats a failed write. The update takes effect also if the disk fails: the
// controllers have stored it.
func (s *Store) copy(u *Update) error {
	s.writing.Lock()
	defer s.writing.Unlock()
	if u == nil {
		return s.file.repair(s.whole)
	}
	defer s.apply(u)
	return s.file.write(u, s.whole)
}

// importPart is the size of the entries in one change of an import, in bytes.
const importPart = 1 << 20

// offer imports the entries of the Store into another table, of which u is the whole. It returns the whole table after the import.
func (s *Store) offer(ctx context.Context, cluster Cluster, u Update) (Update, error) {
	s.writing.Lock()
	own := s.whole()
	s.writing.Unlock()
	var theirs Table
	theirs.update(&u)
	var parts []Change
	size, revision := importPart, int64(0)
	for _, e := range own.Entries {
		if e.Origin = (Origin{own.Source, e.Revision}); !theirs.accepts(&e) {
			continue
		}
		if size += e.size(); size > importPart {
			parts, size = append(parts, Change{}), e.size()
		}
		last := &parts[len(parts)-1]
		last.Imports = append(last.Imports, e)
	}
	if s.lost && len(parts) == 0 {
		// The controller of this server may still have an older table than the damaged copy had, in which a revoked
		// right is valid. An empty change returns the revision of the leader.
		parts = []Change{{}}
	}
	ctx, cancel := context.WithTimeout(ctx, time.Duration(1+len(parts))*changeTimeout)
	defer cancel()
	for i := range parts {
		after, err := cluster.ChangeMetadata(ctx, &parts[i])
		if errors.Is(err, ErrInvalid) { // a repetition would fail, too. The entries are reported as differences
			s.log.Error("the cluster refuses metadata of this server", "err", err)
		} else if err != nil {
			return u, err
		}
		revision = max(revision, after)
	}
	for u.Revision < revision {
		select {
		case <-ctx.Done():
			return u, ErrUnavailable
		case <-cluster.MetadataChanged():
		}
		var err error
		if u, err = cluster.MetadataSince("", 0); err != nil {
			return u, err
		}
	}
	theirs.update(&u)
	return u, s.reportDifferences(own, &theirs)
}

// reportDifferences logs the entries of own that the table of the cluster replaces, and keeps them in a file.
func (s *Store) reportDifferences(own Update, theirs *Table) error {
	own.Entries = slices.DeleteFunc(own.Entries, func(e Entry) bool {
		other := theirs.entries[e.name()]
		return e.Deleted || other != nil && bytes.Equal(other.Value, e.Value)
	})
	if len(own.Entries) == 0 {
		return nil
	}
	slices.SortFunc(own.Entries, compareEntries)
	var names []string
	for _, e := range own.Entries[:min(len(own.Entries), 20)] {
		names = append(names, string(e.Kind)+" "+e.Key)
	}
	s.writing.Lock()
	path, err := s.file.keep(&own)
	s.writing.Unlock()
	if err == nil {
		s.log.Warn("this server had metadata that differs from the cluster's. The cluster's applies, and the file has the replaced values",
			"count", len(own.Entries), "first", names, "file", path)
	}
	return err
}

// propose has the controllers decide a change, and waits until the Store has their table as of that decision. So after ErrConflict, the
// caller reads what came first.
func (s *Store) propose(ctx context.Context, cluster Cluster, c *Change) (int64, error) {
	revision, err := cluster.ChangeMetadata(ctx, c)
	if late := s.wait(ctx, func() bool { return s.table.revision >= revision }); err == nil {
		err = late
	}
	return revision, err
}
