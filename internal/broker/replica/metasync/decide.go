// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package metasync

import (
	"bytes"
	"hash/fnv"
)

// agreement is the state in which a topic or group of the broker was last the same as its definition.
type agreement struct {
	// Hash is the hash of the settings that both copies had.
	Hash int64 `json:"hash,omitempty"`
	// DeletedAt is the time of the last deletion of this name that the master has carried out.
	DeletedAt int64 `json:"deletedAt,omitempty"`
	// Since is the log position at which the master created the topic. See topic.Config.
	Since int64 `json:"since,omitempty"`
	// Removed is true if an administrator has deleted the topic or group at this broker after the agreement.
	Removed bool `json:"removed,omitempty"`

	// Source is the hash of the cluster's id, which the metadata calls its source. If Source is 0, the hash is in the
	// agreement with the key importedKey.
	Source   int64 `json:"source,omitempty"`
	Revision int64 `json:"revision,omitempty"` // of the entry

	// A marker is no agreement on a topic or group. It has only a Position, which is a physical offset.
	Marker   bool  `json:"marker,omitempty"`
	Position int64 `json:"position,omitempty"`
}

// changedHash is an agreement.Hash that no settings have, because hashOf returns only odd numbers. See
// Master.markChanged.
const changedHash = 2

func hashOf(settings []byte) int64 {
	h := fnv.New64a()
	_, _ = h.Write(settings)
	return int64(h.Sum64()>>1 | 1) // never 0
}

// sides is what a master knows about one topic or group.
type sides struct {
	local     []byte // its settings; nil: it does not exist here
	since     int64
	desired   []byte // the settings for this broker group; nil: the definition does not include it
	deletedAt int64
	agreed    *agreement // nil: none
	importing bool
	foreign   bool // the agreement was made in another cluster, so the entry only has the same name
	outdated  bool // the agreement was made with a newer entry, which a recovery has lost
}

// action is what a master does about a topic or group.
type action int

const (
	forget        action = iota // it exists on neither side: drop the agreement
	agree                       // both sides are the same
	take                        // change the table
	remove                      // delete it here, then decide again
	report                      // change the definition
	reportRemoval               // exclude this broker group from the definition
)

// decide compares both sides with their agreement.
func (s sides) decide() action {
	agreed := s.agreed
	// The metadata may record the deletion of a name such as "orders". But the master's own "orders" may be a different
	// topic or group with the same name. So ignore the deletion in these cases:
	//   - The master has no agreement for "orders" yet.
	//   - The broker has brought its "orders" along from an unrelated cluster (s.foreign).
	//   - The master has already carried out this deletion, so its current "orders" is newer. For example, the metadata
	//     says "deleted at 10:00", and the agreement says that deletions up to 10:00 have been carried out.
	if agreed != nil && !s.foreign && s.deletedAt > agreed.DeletedAt {
		if s.local != nil && s.since <= agreed.Since {
			return remove
		}
		// The topic or group is already gone, or the master has created the topic again by itself. For example, the
		// agreement is for a topic that was created at log position 200, but the current topic was created at position
		// 700. The new topic stays.
		agreed = nil
	}
	switch {
	case s.local == nil && s.desired == nil:
		return forget
	case s.local == nil && agreed != nil && agreed.Removed:
		return reportRemoval
	case s.local == nil:
		return take
	case bytes.Equal(s.local, s.desired):
		return agree
	case s.desired == nil, s.foreign, s.outdated:
		return report
	case agreed == nil && s.importing:
		return report
	case agreed == nil: // created by use just before the definition arrived
		return take
	case hashOf(s.local) == agreed.Hash && !agreed.Removed:
		return take
	}
	return report
}
