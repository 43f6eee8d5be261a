// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package ca

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"log/slog"
	"time"

	"github.com/goddard-mq/goddard/internal/cluster/dataformat"
	"github.com/goddard-mq/goddard/internal/cluster/metadata"
	"github.com/goddard-mq/goddard/internal/observe/events"
	"github.com/goddard-mq/goddard/internal/observe/faultlog"
	"github.com/goddard-mq/goddard/internal/vsync"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// entryKey is the key of the only entry of the kind metadata.Authority.
const entryKey = "cluster"

// Deps holds what a Service needs from its server. Any goroutine calls the functions.
type Deps struct {
	Metadata *metadata.Store
	Now      func() time.Time
	Logger   *slog.Logger
	// Hosts returns a new list of the names and addresses of this server. They may have ports.
	Hosts func() []string
	// Format returns the data format up to which the upgrade of the cluster is finished.
	Format func() int
}

// Service is the CA at one server. Its methods may be called concurrently. Only those with a context block.
type Service struct {
	d Deps

	mu       vsync.Mutex
	value    []byte                      // is the entry from which parsed was made
	parsed   []authority                 // has the current CA, and then the next one
	founding bool                        // is entry.Founding
	offered  string                      // is the id of the CA that FirstEntries has returned, until Run has logged it
	issued   map[string]*tls.Certificate // has the certificates of this server, by their signer and names
}

// New returns the Service of a server.
func New(d Deps) *Service { return &Service{d: d, issued: map[string]*tls.Certificate{}} }

func (s *Service) authorities() []authority {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.authoritiesLocked()
}

// authoritiesLocked returns the current CA and the next one, if they exist.
func (s *Service) authoritiesLocked() []authority {
	e, _ := s.d.Metadata.Get(metadata.Authority, entryKey)
	if bytes.Equal(e.Value, s.value) {
		return s.parsed
	}
	var err error
	s.value = e.Value
	if s.parsed, s.founding, err = parseEntry(e); err != nil {
		s.d.Logger.Error("the cluster's CA is damaged, so clients cannot verify this server", "err", err)
	}
	return s.parsed
}

func parseEntry(e metadata.Entry) (all []authority, founding bool, err error) {
	if len(e.Value) == 0 {
		return nil, false, nil
	}
	var value entry
	if err := e.Decode(&value); err != nil {
		return nil, false, err
	}
	for _, one := range []*stored{&value.Current, value.Next} {
		if one == nil {
			continue
		}
		a, err := one.parse()
		if err != nil {
			return nil, false, err
		}
		all = append(all, a)
	}
	return all, value.Founding, nil
}

// FromTheStart reports whether the cluster was created with a CA. Its clients have then always been able to verify it.
// A cluster that an earlier release has created, or that had clients before it got its key, was not.
func (s *Service) FromTheStart() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.authoritiesLocked()
	return s.founding
}

// FirstEntries returns the entry with a CA for a cluster that is being created. It returns nothing if this server
// already has a CA, which its clients may trust.
func (s *Service) FirstEntries() ([]metadata.Op, error) {
	if _, exists := s.d.Metadata.Get(metadata.Authority, entryKey); exists {
		return nil, nil
	}
	first, err := generate(newName(), s.d.Now())
	if err != nil {
		return nil, err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.offered = first.id()
	return []metadata.Op{metadata.Put(metadata.Authority, entryKey, entry{Current: first, Founding: true})}, nil
}

// logFirstEntry logs the creation of the CA once, if the cluster has taken the one from FirstEntries.
func (s *Service) logFirstEntry() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if all := s.authoritiesLocked(); len(all) > 0 && all[0].public().ID == s.offered {
		s.logCreated(s.offered)
		s.offered = ""
	}
}

func (s *Service) logCreated(id string) {
	s.d.Logger.Info("the cluster's CA was created", "id", id, events.Key.Attr())
}

// Public returns the certificates that clients should trust: that of the current CA, and then that of the next one.
func (s *Service) Public() (list []protocol.Authority) {
	for _, a := range s.authorities() {
		list = append(list, a.public())
	}
	return list
}

// createInterval is the time between two checks whether this server has to create the CA.
const createInterval = 250 * time.Millisecond

// Run creates the CA as soon as mayCreate returns true, unless the cluster has one. It returns when ctx ends.
func (s *Service) Run(ctx context.Context, mayCreate func() bool) {
	changes := s.d.Metadata.Watch(metadata.Authority)
	defer changes.Close()
	var fault faultlog.Fault
	for {
		s.logFirstEntry()
		var again <-chan time.Time
		// The watcher also reports when the metadata becomes shared.
		if _, exists := s.d.Metadata.Get(metadata.Authority, entryKey); !exists && s.d.Metadata.Shared() {
			if mayCreate() {
				if err := s.create(ctx); err != nil && ctx.Err() == nil {
					fault.Failed(s.d.Logger, slog.LevelWarn, "cannot create the cluster's CA, retrying", "err", err)
				}
			}
			again = time.After(createInterval)
		}
		select {
		case <-ctx.Done():
			return
		case <-changes.C:
		case <-again:
		}
	}
}

func (s *Service) create(ctx context.Context) error {
	first, err := generate(newName(), s.d.Now())
	if err != nil {
		return err
	}
	_, err = s.d.Metadata.Change(ctx, metadata.Put(metadata.Authority, entryKey, entry{Current: first}).If(0))
	if errors.Is(err, metadata.ErrConflict) { // This server's copy was behind.
		return nil
	}
	if err == nil {
		s.logCreated(first.id())
	}
	return err
}

// Errors of Begin and Finish. The others are those of metadata.Store.Change.
var (
	ErrNoCA    = errors.New("the cluster has no CA")
	ErrNotNext = errors.New("this is not the next CA of the cluster: begin with 'goddard cluster ca rotate'")
)

// Begin adds a next CA, unless there is one.
func (s *Service) Begin(ctx context.Context) error {
	var next stored
	changed, err := s.update(ctx, func(e entry) (*entry, error) {
		if e.Next != nil {
			return nil, nil
		}
		current, err := e.Current.parse()
		if err != nil {
			return nil, err
		}
		name := newName()
		// Servers of the previous release would keep their old certificates if the name stayed.
		if current.passesOnItsName() && s.d.Format() >= dataformat.V11 {
			name = current.cert.Subject.CommonName
		}
		if next, err = generate(name, s.d.Now()); err != nil {
			return nil, err
		}
		e.Next = &next
		return &e, nil
	})
	if changed {
		s.d.Logger.Info("the cluster has a next CA", "id", next.id(), events.Key.Attr())
	}
	return err
}

// Finish lets the current CA sign the next one, which must have the id, and replaces it by that. A repetition succeeds.
func (s *Service) Finish(ctx context.Context, id string) error {
	changed, err := s.update(ctx, func(e entry) (*entry, error) {
		switch {
		case e.Current.id() == id:
			return nil, nil
		case e.Next == nil || e.Next.id() != id:
			return nil, ErrNotNext
		}
		current, err := e.Current.parse()
		if err != nil {
			return nil, err
		}
		next, err := current.vouchFor(*e.Next)
		if err != nil {
			return nil, err
		}
		return &entry{Current: next, Founding: e.Founding}, nil
	})
	if changed {
		s.d.Logger.Info("the cluster's CA was replaced", "id", id, events.Key.Attr())
	}
	return err
}

// update stores what change makes of the newest entry. change returns nil if the entry can stay.
func (s *Service) update(ctx context.Context, change func(entry) (*entry, error)) (changed bool, err error) {
	if err := s.d.Metadata.Sync(ctx); err != nil {
		return false, err
	}
	for {
		old, exists := s.d.Metadata.Get(metadata.Authority, entryKey)
		if !exists {
			return false, ErrNoCA
		}
		var before entry
		if err := old.Decode(&before); err != nil {
			return false, err
		}
		after, err := change(before)
		if after == nil {
			return false, err
		}
		_, err = s.d.Metadata.Change(ctx, metadata.Put(metadata.Authority, entryKey, after).If(old.Revision))
		if !errors.Is(err, metadata.ErrConflict) || ctx.Err() != nil {
			return err == nil, err
		}
	}
}
