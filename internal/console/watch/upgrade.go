// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package watch

import (
	"context"

	"github.com/goddard-mq/goddard/internal/cluster/dataformat"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// anyBelowFormat reports whether a master has not finished its upgrade to a data format.
func anyBelowFormat(snaps []*Snapshot, format int) bool {
	for _, snap := range snaps {
		for _, n := range snap.Nodes {
			finished := int(n.Number(protocol.FinishedFormatKey))
			if n.ID == protocol.MasterID && finished > 0 && finished < format {
				return true
			}
		}
	}
	return false
}

// HasFinished reports whether the last round has found brokers, and no master below a data format. It does not block.
func (w *Watcher) HasFinished(format int) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return len(w.snaps) > 0 && len(w.snaps[0].Nodes) > 0 && !anyBelowFormat(w.snaps, format)
}

// SharingFormat is the data format from which consoles store their sessions and jobs in the metadata.
const SharingFormat = dataformat.V7

// PrepareSharing waits for a new round if the last one forbids sharing. That round may have run before the brokers
// started, or before the upgrade was finished.
func (w *Watcher) PrepareSharing(ctx context.Context) {
	if !w.HasFinished(SharingFormat) {
		w.Changed()
		_, _ = w.Snapshots(ctx)
	}
}

// CheckLogoutFormat returns an error if a master has not finished its upgrade to the data format V6. The servers need
// that format to store the time of a user's logout, so that all of them reject the user's earlier sessions.
func CheckLogoutFormat(snaps []*Snapshot) error {
	if anyBelowFormat(snaps, dataformat.V6) {
		return dataformat.ErrNotFinished
	}
	return nil
}
