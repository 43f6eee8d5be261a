// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package coordinate

import (
	"maps"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/state"
	"github.com/goddard-mq/goddard/internal/broker/state/statelog"
	"github.com/goddard-mq/goddard/internal/broker/state/statemap"
	"github.com/goddard-mq/goddard/internal/vsync"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// savedLife is how long a running master keeps a saved group that no roster confirms. It outlasts the time that name servers
// need to notice that a coordinator is gone.
const savedLife = 10 * time.Minute

// Saved holds the saved groups at a master, whichever broker coordinates them. All methods may be called concurrently.
type Saved struct {
	table statemap.Map[protocol.SavedGroup] // by name
	term  *statelog.Term

	mu vsync.Mutex // is held during a change of table
	// confirmed has the time of the last roster with the saved version. For a group without one, expire sets the time.
	confirmed map[string]time.Time
}

// OpenSaved reads the saved groups from their file.
func OpenSaved(d statemap.Deps) *Saved {
	spec := statemap.Spec{
		Name:         "saved coordinated groups",
		Kind:         statelog.CoordinatedGroups,
		File:         "coordinatedGroups.json",
		AfterUpgrade: true,
		MaxBytes:     2 * maxSavedBytes, // The upper half is for the ends of groups.
	}
	table := statemap.OpenOptional(d, statemap.Options[protocol.SavedGroup]{Spec: spec, Size: savedBytes})
	return &Saved{table: table, term: d.Term, confirmed: map[string]time.Time{}}
}

// durable reports whether groups are saved. They are not until the upgrade to their data format is finished.
func (s *Saved) durable() bool { return s.term.Finished(statelog.CoordinatedGroups) }

// prepare returns nil if changes are recorded from now on. It may block.
func (s *Saved) prepare() error { return s.term.Prepare(statelog.CoordinatedGroups) }

// Component returns the saved groups as a part of the broker's state.
func (s *Saved) Component() state.Component {
	c := s.table.Component()
	c.Backup = func(*state.Backup) {} // The members have positions that a restored log lacks.
	c.RemoveGroup = func(name string, _ bool) {
		// The end of a group stays, because it outdates what a stopped master has saved.
		s.table.RemoveIf(func(key string, g *protocol.SavedGroup) bool { return key == name && len(g.Members) > 0 })
	}
	return c
}

// Keep stores r.Saved, and blocks until it is committed. Without r.Saved, it reports whether this master asks for it.
func (s *Saved) Keep(r *protocol.Roster) (lacks bool, err error) {
	switch {
	case r.SavedVersion == 0 || !s.durable():
		return false, nil
	case r.Saved != nil:
		if err := s.prepare(); err != nil {
			return false, err
		}
		s.put(r.Group, r.Saved)
	case s.lacks(r):
		return true, nil
	case len(r.Members) > 0:
		return false, nil
	}
	return false, s.term.Wait() // The coordinator itself has put the end of a group.
}

// lacks reports whether the table needs the version that a roster names, and has room for it.
func (s *Saved) lacks(r *protocol.Roster) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	t := s.table
	switch old := t.Get(r.Group); {
	case old != nil && old.Version >= r.SavedVersion:
		if old.Version == r.SavedVersion {
			s.confirmed[r.Group] = time.Now()
		}
		return false
	case len(r.Members) == 0:
		return old != nil
	}
	return t.Bytes() < maxSavedBytes
}

// put stores a state unless the table has a later one. It does not block.
func (s *Saved) put(name string, g *protocol.SavedGroup) {
	if !s.durable() {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	t := s.table
	if old := t.Get(name); old == nil || old.Version < g.Version {
		_, _ = t.Change(statemap.Change[protocol.SavedGroup]{name: g}) // The group also works without records.
		s.confirmed[name] = time.Now()
	}
}

// expire removes the groups that were not confirmed for savedLife, and returns the names of the others that have members.
// It may block.
func (s *Saved) expire() (withMembers []string) {
	t := s.table
	if t.Bytes() > 0 && s.prepare() != nil {
		return nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	expired := statemap.Change[protocol.SavedGroup]{}
	for name, g := range t.Each {
		if s.confirmed[name].IsZero() {
			s.confirmed[name] = time.Now()
		}
		if time.Since(s.confirmed[name]) >= savedLife {
			expired[name] = nil
		} else if len(g.Members) > 0 {
			withMembers = append(withMembers, name)
		}
	}
	_, _ = t.Change(expired) // The next change repeats a refused record.
	maps.DeleteFunc(s.confirmed, func(name string, _ time.Time) bool { return t.Get(name) == nil })
	return withMembers
}
