// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package console

import (
	"context"

	"github.com/goddard-mq/goddard/internal/cluster/dataformat"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// upgradeProblems returns a warning while a master understands a newer data format than its group may use.
func (c *call) upgradeProblems() []problem {
	if c.snap.Mirror != nil { // takes the format of its source
		return nil
	}
	for i := range c.snap.Nodes {
		n := &c.snap.Nodes[i]
		if finished, newest := n.Number(protocol.FinishedFormatKey), n.Number(protocol.FormatKey); n.ID == protocol.MasterID && finished > 0 && finished < newest {
			return []problem{{levelWarning, c.say("The upgrade is not finished: the previous version can run again, and features of data format %d wait. When all servers run the new version, run 'goddard cluster upgrade finish'.", int(newest)), "/brokers"}}
		}
	}
	return nil
}

// anyBelowFormat reports whether a master has not finished its upgrade to a data format.
func anyBelowFormat(snaps []*snapshot, format int) bool {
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

// hasFinished reports whether the last round has found brokers, and no master below a data format. It does not block.
func (w *watcher) hasFinished(format int) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return len(w.snaps) > 0 && len(w.snaps[0].Nodes) > 0 && !anyBelowFormat(w.snaps, format)
}

// sharingFormat is the data format from which consoles store their sessions and jobs in the metadata.
const sharingFormat = dataformat.V7

// prepareSharing waits for a new round if the last one forbids sharing. That round may have run before the brokers
// started, or before the upgrade was finished.
func (w *watcher) prepareSharing(ctx context.Context) {
	if !w.hasFinished(sharingFormat) {
		w.changed()
		_, _ = w.snapshots(ctx)
	}
}
