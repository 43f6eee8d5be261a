// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package coordinate

import (
	"maps"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/state"
	"github.com/goddard-mq/goddard/internal/vsync"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// savedLife is how long a running master keeps a saved group that no roster confirms. It outlasts the time that name servers
// need to notice that a coordinator is gone.
const savedLife = 10 * time.Minute

// Saved holds the saved groups at a master, whichever broker coordinates them. All methods may be called concurrently.
type Saved struct {
	table table[protocol.SavedGroup] // by name

	mu vsync.Mutex // is taken before table.mu
	// confirmed has the time of the last roster with the saved version. For a group without one, expire sets the time.
	confirmed map[string]time.Time
}

// OpenSaved reads the saved groups from their file.
func OpenSaved(s Storage) *Saved {
	saved := &Saved{confirmed: map[string]time.Time{}}
	saved.table.name = "saved coordinated groups"
	saved.table.kind = "coordinatedGroups"
	saved.table.size = savedBytes
	saved.table.open(s)
	return saved
}

// Component returns the saved groups as a part of the broker's state.
func (s *Saved) Component() state.Component {
	c := s.table.component()
	c.Backup = func(*state.Backup) {} // The members have positions that a restored log lacks.
	c.RemoveGroup = func(name string, _ bool) {
		// The end of a group stays, because it outdates what a stopped master has saved.
		s.table.remove(func(key string, g *protocol.SavedGroup) bool { return key == name && len(g.Members) > 0 })
	}
	return c
}

// Keep stores r.Saved, and blocks until it is committed. Without r.Saved, it reports whether this master asks for it.
func (s *Saved) Keep(r *protocol.Roster) (lacks bool, err error) {
	switch {
	case r.SavedVersion == 0 || !s.table.log.Finished():
		return false, nil
	case r.Saved != nil:
		if err := s.table.log.Start(); err != nil {
			return false, err
		}
		s.put(r.Group, r.Saved)
	case s.lacks(r):
		return true, nil
	case len(r.Members) > 0:
		return false, nil
	}
	return false, s.table.log.Wait() // The coordinator itself has put the end of a group.
}

// lacks reports whether the table needs the version that a roster names, and has room for it.
func (s *Saved) lacks(r *protocol.Roster) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	t := &s.table
	t.mu.Lock()
	defer t.mu.Unlock()
	switch old := t.entries[r.Group]; {
	case old != nil && old.Version >= r.SavedVersion:
		if old.Version == r.SavedVersion {
			s.confirmed[r.Group] = time.Now()
		}
		return false
	case len(r.Members) == 0:
		return old != nil
	}
	return t.bytes < maxSavedBytes
}

// put stores a state unless the table has a later one. It does not block.
func (s *Saved) put(name string, g *protocol.SavedGroup) {
	if !s.table.log.Finished() {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	t := &s.table
	t.mu.Lock()
	defer t.mu.Unlock()
	if old := t.entries[name]; old == nil || old.Version < g.Version {
		t.recordLocked(change[protocol.SavedGroup]{Set: map[string]*protocol.SavedGroup{name: g}})
		s.confirmed[name] = time.Now()
	}
}

// expire removes the groups that were not confirmed for savedLife, and returns the names of the others that have members.
// It may block.
func (s *Saved) expire() (withMembers []string) {
	t := &s.table
	if len(t.all()) > 0 && t.log.Start() != nil {
		return nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	t.mu.Lock()
	defer t.mu.Unlock()
	var expired change[protocol.SavedGroup]
	for name, g := range t.entries {
		if s.confirmed[name].IsZero() {
			s.confirmed[name] = time.Now()
		}
		if time.Since(s.confirmed[name]) >= savedLife {
			expired.Removed = append(expired.Removed, name)
		} else if len(g.Members) > 0 {
			withMembers = append(withMembers, name)
		}
	}
	t.recordLocked(expired)
	maps.DeleteFunc(s.confirmed, func(name string, _ time.Time) bool { return t.entries[name] == nil })
	return withMembers
}
