// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package controller

// The formats that the other controllers report, and the begin of the metadata.

import (
	"maps"
	"slices"
	"time"

	"github.com/goddard-mq/goddard/internal/cluster/dataformat"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// heardFormat stores the format in a raft message of a controller.
func (up *upgrades) heardFormat(id uint64, reported int) {
	if len(up.formats) > 2*maxNodes { // the members report it again
		up.formats = map[uint64]int{}
	}
	up.formats[id] = dataformat.Reported(reported)
}

// checkJoiningFormat returns an error if a server that reports a format could not read the raft log.
func (up *upgrades) checkJoiningFormat(q *protocol.ControllerJoinRequest) error {
	if err := dataformat.CheckRelease(q.Format); err != nil {
		return protocol.Errorf(protocol.ControllerInvalidRequest, "%s cannot join: %v", q.Addr, err)
	}
	if dataformat.Reported(q.Format) >= up.requiredFormat() {
		return nil
	}
	return protocol.Errorf(protocol.ControllerInvalidRequest,
		"the cluster uses data format %d: upgrade %s to the version of Goddard that the other servers have",
		up.requiredFormat(), q.Addr)
}

// sharingBegins is logged when the table of the metadata is created.
const sharingBegins = "the servers of the cluster now share topics, groups and settings"

// beginMetadata creates the table as soon as the first servers have joined. The leader calls it at each tick.
func (up *upgrades) beginMetadata(now time.Time) {
	if up.view.state.Metadata != nil || up.beginning || up.membership.isChanging(now) {
		return
	}
	up.view.mu.Lock()
	founders := len(slices.Compact(slices.Sorted(maps.Values(up.view.listed))))
	early := len(up.view.state.Nodes) < founders && now.Sub(up.view.joinedAt) < foundersWait
	up.view.mu.Unlock()
	if early {
		return
	}
	up.beginning = true
	up.membership.beginChange(now) // This also limits the rate of attempts.
	up.proposer.propose(Event{Metadata: &ChangeMetadata{}}, func(r Result) {
		if up.beginning = false; r.Err == nil {
			up.membership.endChange()
			up.log.Info(sharingBegins)
		}
	})
}
