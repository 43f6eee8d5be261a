// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package protocol

import "time"

// DataVersion is the version of a broker's topics, groups or offsets. Two versions are equal only if all three numbers
// are. RocketMQ 4.x has no StateVersion, which is then 0.
type DataVersion struct {
	Counter      int64 `json:"counter"`      // changes since the process started
	StateVersion int64 `json:"stateVersion"` // increases with each change of the master
	Timestamp    int64 `json:"timestamp"`    // of the last change, ms
}

// NewDataVersion returns the version of a table that has not changed yet.
func NewDataVersion(now time.Time) DataVersion { return DataVersion{Timestamp: now.UnixMilli()} }

// Advance moves v to the next version, after a change (RocketMQ: DataVersion.nextVersion).
func (v *DataVersion) Advance(now time.Time, stateVersion int64) {
	v.Timestamp = max(v.Timestamp, now.UnixMilli()) // a change in a journal that is dated before its file would not be replayed
	v.StateVersion = stateVersion
	v.Counter++
}

// Equal reports whether v and o are the same version.
func (v DataVersion) Equal(o DataVersion) bool { return v == o }
