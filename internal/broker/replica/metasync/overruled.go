// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package metasync

import (
	"errors"

	"github.com/goddard-mq/goddard/internal/cluster/metadata"
)

// ErrOverruled is wrapped by the error about a decided change that this broker has not applied, because the broker had
// an unreported change of the same topic or consumer group.
var ErrOverruled = errors.New("another change at this broker has replaced the change: repeat the command")

// overruled is a range of the metadata's revisions. The master has kept its own settings of a topic or consumer group
// instead of applying the decisions in this range.
type overruled struct {
	source        string
	after, latest int64
}

// noteOverruled remembers which decisions the master replaces by reporting the items in toReport. It forgets the ranges
// of the items in gone, which no longer exist.
func (m *Master) noteOverruled(toReport, gone []*compared) {
	now := m.d.Store.Position()
	source := m.source()
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, c := range toReport {
		if c.desired != nil && c.agreed != nil && c.agreed.Source == source {
			m.overruled[c.item] = overruled{source: now.Source, after: c.agreed.Revision, latest: now.Revision}
		}
	}
	for _, c := range gone {
		delete(m.overruled, c.item)
	}
}

// hasOverruled reports whether the master has kept its own settings of an item instead of the decision at p.
func (m *Master) hasOverruled(i item, p metadata.Position) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	r := m.overruled[i]
	return r.source == p.Source && r.after < p.Revision && p.Revision <= r.latest
}
