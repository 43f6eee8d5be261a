// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package clustercmd

import (
	"strings"
	"testing"

	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

func TestMoveNamesMissingSuccessor(t *testing.T) {
	t.Parallel()
	for _, incomplete := range []bool{false, true} {
		replicas := []protocol.PlacedReplica{
			{Runs: true, InSync: true, Incomplete: incomplete},
			{Runs: true, InSync: true, Incomplete: true},
			{Runs: true, InSync: true, Master: true, Move: protocol.MoveLeaving},
		}
		why := blocker(&protocol.Placement{Groups: []protocol.PlacedGroup{{Name: "broker-a", Replicas: replicas}}})
		if strings.Contains(why, "goddard cluster elect broker-a") != incomplete {
			t.Errorf("all successors incomplete: %t, the blocker is %q", incomplete, why)
		}
		if state := replicaState(&replicas[0]); strings.Contains(state, "cannot take over") != incomplete {
			t.Errorf("incomplete: %t, the state is %q", incomplete, state)
		}
	}
}
