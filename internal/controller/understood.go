// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package controller

// A controller refuses raft entries of a kind that it does not know. So the leader proposes those of format 3 only when
// all controllers have reported this format in their raft messages. The first one begins the metadata. From then on,
// older servers cannot take part.

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/goddard-mq/goddard/internal/cluster/dataformat"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// allUnderstand returns an error that names the controllers that may not understand entries of format 3. It is called
// at the leader, on the goroutine of consensus.
func (up *upgrades) allUnderstand() error {
	if up.view.state.Metadata != nil {
		return nil
	}
	var steps []string
	for _, n := range up.view.state.Nodes {
		switch format := up.formats[n.ID]; {
		case n.ID == up.view.id:
		case format == 0:
			steps = append(steps, fmt.Sprintf("start %s or remove it with 'goddard cluster remove'", n.Addr))
		case format < dataformat.Metadata:
			steps = append(steps, "upgrade "+n.Addr)
		}
	}
	if len(steps) > 0 {
		return protocol.Errorf(protocol.ControllerInvalidRequest,
			"not all servers are known to understand data format %d: %s", dataformat.Metadata,
			strings.Join(steps, "; "))
	}
	return nil
}

// heardFormat stores the format in a raft message of a controller.
func (up *upgrades) heardFormat(id uint64, reported int) {
	if len(up.formats) > 2*maxNodes { // the members report it again
		up.formats = map[uint64]int{}
	}
	up.formats[id] = dataformat.Reported(reported)
}

// checkJoiningFormat returns an error if a server that reports a format could not read the raft log.
func (up *upgrades) checkJoiningFormat(q *protocol.ControllerJoinRequest) error {
	if dataformat.Reported(q.Format) >= up.requiredFormat() {
		return nil
	}
	return protocol.Errorf(protocol.ControllerInvalidRequest,
		"the cluster uses data format %d: upgrade %s to the version of Goddard that the other servers have",
		up.requiredFormat(), q.Addr)
}

// sharingBegins is logged when the table of the metadata is created. The manual tells operators to look for it.
const sharingBegins = "the servers of the cluster now share topics, groups and settings; " +
	"older versions of Goddard cannot join any more"

// beginMetadata creates the table as soon as all controllers understand it. The leader calls it at each tick.
func (up *upgrades) beginMetadata(now time.Time) {
	if up.view.state.Metadata != nil || up.beginning || up.membership.isChanging(now) {
		return
	}
	up.view.mu.Lock()
	founders := len(slices.Compact(slices.Sorted(maps.Values(up.view.listed))))
	early := len(up.view.state.Nodes) < founders && now.Sub(up.view.joinedAt) < foundersWait
	up.view.mu.Unlock()
	if early || up.allUnderstand() != nil {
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
