// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// This file applies the set of defaults that the setting safedefaults.Marker selects.

package datasettings

import (
	"cmp"
	"maps"
	"slices"

	"github.com/goddard-mq/goddard/internal/config/safedefaults"
	"github.com/goddard-mq/goddard/internal/disk/statefile"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/observe/events"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
)

// StoredDefaults returns the set of defaults with which a broker has last run on a store. It changes nothing.
func StoredDefaults(fsys vfs.FS, root string) string {
	var c content
	_, err := statefile.Peek(fsys, pathIn(root), func(b []byte) error {
		c = content{}
		return javajson.Unmarshal(b, &c)
	})
	if err != nil { // Open reports a damaged file.
		return safedefaults.RocketMQ
	}
	return setIn(c.Values)
}

// setIn returns the set of defaults that some settings select. Java brokers and earlier releases have no marker.
func setIn(values map[string]string) string {
	return cmp.Or(values[safedefaults.Marker], safedefaults.RocketMQ)
}

// defaultsOf returns the default of each setting in a set.
func (s *Settings[T]) defaultsOf(set string) map[string]string {
	defaults := maps.Clone(s.builtIn)
	for key := range defaults {
		if value, found := safedefaults.Value(key); found && set == safedefaults.Safe {
			defaults[key] = value
		}
	}
	return defaults
}

// openDefaults selects the set of defaults at the start. Unlike other settings, the marker keeps its saved value when
// an operator stops giving it.
func (s *Settings[T]) openDefaults(last content) {
	const key = safedefaults.Marker
	s.set = setIn(s.values)
	notInherited := !s.d.Reopened || slices.Contains(last.Own, key)
	if slices.Contains(s.d.Chosen, key) || (s.set != safedefaults.RocketMQ && notInherited) {
		s.own[key] = true
	} else if saved := setIn(last.Values); saved != s.set && s.setAtStart(key, saved) {
		s.set = saved
	}
	s.defaults = s.defaultsOf(s.set)
}

// followMarkerLocked gives the settings their new defaults if the marker has changed. Own settings keep their values,
// and so do those that have inherited another value than their old default.
func (s *Settings[T]) followMarkerLocked() {
	set := setIn(s.values)
	if set == s.set {
		return
	}
	old := s.defaults
	s.set = set
	s.defaults = s.defaultsOf(set)
	for _, e := range safedefaults.Table {
		if value, known := s.values[e.Key]; known && !s.own[e.Key] && value == old[e.Key] {
			s.setLocked(e.Key, s.defaults[e.Key], "default of the set "+set)
		}
	}
	if s.d.Leads() {
		s.d.Logger.Info("the set of defaults has changed", "defaults", set, events.Cluster.Attr())
	}
}

// adoptMarkerLocked takes over the master's set of defaults, unless this broker has its own. It returns the master's
// settings, with this broker's defaults in place of the master's.
//
// The brokers of a cluster get a new marker one after the other. Without the replacement, a replica that is ahead of
// its master would inherit the old defaults, and would keep them if the master failed at that moment.
func (s *Settings[T]) adoptMarkerLocked(master map[string]string) map[string]string {
	set := setIn(master)
	if !s.own[safedefaults.Marker] {
		s.setLocked(safedefaults.Marker, set, "inherited from the master")
		s.followMarkerLocked()
	}
	if set == s.set {
		return master
	}
	master = maps.Clone(master)
	for key, value := range s.defaultsOf(set) {
		if safedefaults.Has(key) && master[key] == value {
			master[key] = s.defaults[key]
		}
	}
	return master
}

// origins returns the keys of the inherited settings, and of those that have their safe defaults.
func (s *Settings[T]) origins(c content) (inherited, safe []string) {
	for _, key := range s.keys {
		_, differs := c.Values[key]
		switch {
		case slices.Contains(c.Own, key):
		case differs:
			inherited = append(inherited, key)
		case safedefaults.Has(key) && setIn(c.Values) == safedefaults.Safe:
			safe = append(safe, key)
		}
	}
	return inherited, safe
}

// FollowMarker is called after a request or the cluster has changed settings. If the marker is among them, the other
// settings have their new defaults when FollowMarker returns.
func (s *Settings[T]) FollowMarker() { s.update(func() {}) }

// Claim is called when an operator gives a setting the value that it has already. If the setting has a safe default,
// the value must outlast a change of the marker. And a retention time becomes a promise to delete (see Chosen). Claim
// reports whether the setting has become an own one for these reasons.
func (s *Settings[T]) Claim(key string) (claimed bool) {
	if !safedefaults.Has(key) && key != "fileReservedTime" {
		return false
	}
	s.update(func() {
		claimed = !s.own[key]
		s.own[key] = true
		delete(s.removed, key)
	})
	return claimed
}
