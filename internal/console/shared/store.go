// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package shared keeps the sessions and jobs of consoles in the cluster's metadata, so that any server can answer any
// request. What cannot be stored yet applies at its own server, and is stored later.
//
// Entries are reused, with one for each user and a fixed number for jobs, because each deleted key leaves a tombstone.
package shared

import (
	"context"
	"errors"
	"time"

	"github.com/goddard-mq/goddard/internal/cluster/metadata"
	"github.com/goddard-mq/goddard/internal/vsync"
)

const (
	writeTimeout = 3 * time.Second
	syncTimeout  = 500 * time.Millisecond
	syncPause    = 10 * time.Second // for which Refresh does nothing after a failure
	maxSyncs     = 4                // at the same time; anybody can cause one with a cookie
)

// Store is the metadata as consoles use it. It is safe for concurrent use.
type Store struct {
	metadata    *metadata.Store
	syncs       chan struct{}
	pausedUntil vsync.Pointer[time.Time]
}

// NewStore returns a Store of the entries in m.
func NewStore(m *metadata.Store) *Store {
	return &Store{metadata: m, syncs: make(chan struct{}, maxSyncs)}
}

// Refresh waits briefly for what other servers have stored before the call. It rarely waits while the controllers
// do not answer.
func (s *Store) Refresh(ctx context.Context) {
	if until := s.pausedUntil.Load(); until == nil || time.Now().After(*until) {
		s.sync(ctx, syncTimeout)
	}
}

// CatchUp is like Refresh, but always tries, and waits longer. It is for a caller that has not found what it needs.
func (s *Store) CatchUp(ctx context.Context) { s.sync(ctx, 2*syncTimeout) }

func (s *Store) sync(ctx context.Context, timeout time.Duration) {
	limited, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	select {
	case s.syncs <- struct{}{}:
		defer func() { <-s.syncs }()
	case <-limited.Done():
		return
	}
	if s.metadata.Sync(limited) == nil {
		s.pausedUntil.Store(nil)
	} else if ctx.Err() == nil {
		s.pausedUntil.Store(new(time.Now().Add(syncPause)))
	}
}

// update makes the change that plan returns, if its entry still has the returned revision. Otherwise it plans again.
func (s *Store) update(ctx context.Context, plan func() (op metadata.Op, revision int64, err error)) error {
	ctx, cancel := context.WithTimeout(ctx, writeTimeout)
	defer cancel()
	for ctx.Err() == nil {
		op, revision, err := plan()
		if err != nil {
			return err
		}
		if _, err := s.metadata.Change(ctx, op.If(revision)); !errors.Is(err, metadata.ErrConflict) {
			return err
		}
	}
	return metadata.ErrUnavailable
}

// NamespaceDeletedAt returns when a namespace was last deleted, or the zero time if that is unknown.
func (s *Store) NamespaceDeletedAt(name string) time.Time {
	deletion, _ := s.metadata.DeletedNamespace(name)
	return deletion.Finished
}

// GroupDeletedAt returns when a consumer group with a name was last deleted, or the zero time if that is unknown.
func (s *Store) GroupDeletedAt(group string) time.Time {
	if e, _ := s.metadata.Get(metadata.Groups, group); e.DeletedAt > 0 {
		return time.UnixMilli(e.DeletedAt)
	}
	return time.Time{}
}
