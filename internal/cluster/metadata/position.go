// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package metadata

import (
	"context"
	"errors"
	"strconv"
	"strings"
)

// Position is a revision of the table with a source. Servers pass it on to wait for a change that another one has made.
type Position struct {
	Source   string
	Revision int64
}

// String returns the text for ParsePosition.
func (p Position) String() string { return p.Source + ":" + strconv.FormatInt(p.Revision, 10) }

// ParsePosition returns the zero Position for an invalid text.
func ParsePosition(text string) Position {
	source, number, _ := strings.Cut(text, ":")
	revision, err := strconv.ParseInt(number, 10, 64)
	if err != nil {
		return Position{}
	}
	return Position{source, revision}
}

// Position returns up to where the Store has the changes.
func (s *Store) Position() Position {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return Position{s.source, s.table.revision}
}

// ErrOtherSource is returned by WaitFor for a position in the table of another cluster.
var ErrOtherSource = errors.New("this server has the metadata of another cluster")

// WaitFor blocks until the Store has the changes up to a position. The error is ErrOtherSource or ErrUnavailable.
func (s *Store) WaitFor(ctx context.Context, p Position) error {
	other := false
	err := s.wait(ctx, func() bool {
		other = s.source != p.Source
		return other && s.standing != undecided || !other && s.table.revision >= p.Revision
	})
	if err == nil && other {
		return ErrOtherSource
	}
	return err
}

// BrokerGroups returns the broker groups on the servers of the cluster, each with the name of its broker cluster. The caller may modify the map.
func (s *Store) BrokerGroups() map[string]string {
	s.mu.RLock()
	cluster := s.cluster
	s.mu.RUnlock()
	if cluster == nil {
		return map[string]string{}
	}
	return cluster.BrokerGroups()
}

// FinishedFormat returns the data format that all servers of the cluster must understand, or 0 without a cluster.
func (s *Store) FinishedFormat() int {
	s.mu.RLock()
	cluster := s.cluster
	s.mu.RUnlock()
	if cluster == nil {
		return 0
	}
	return cluster.FinishedFormat()
}

// MasterReplaced reports whether the controllers know the broker group, and its master is not on this server. The
// result is at least as new as every entry that was read from the Store before the call.
func (s *Store) MasterReplaced(group string) bool {
	s.mu.RLock()
	cluster := s.cluster
	s.mu.RUnlock()
	return cluster != nil && cluster.MasterReplaced(group)
}

// Lineage returns the source of the table, followed by those of the tables that it has continued after a recovery. They identify the cluster.
func (s *Store) Lineage() []string {
	s.mu.RLock()
	sources, cluster := []string{s.source}, s.cluster
	s.mu.RUnlock()
	if cluster == nil {
		return sources
	}
	return append(sources, cluster.FormerSources()...)
}
