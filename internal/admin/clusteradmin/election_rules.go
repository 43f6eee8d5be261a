// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package clusteradmin

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/text/textvalue"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// RespondingReplica returns the broker of a group that has an id. It is an error if there is none, or if it does not respond.
func RespondingReplica(ctx context.Context, a *admin.Conn, group string, g *protocol.GroupSyncState, id int64) (*protocol.ReplicaState, error) {
	if id == 0 {
		return nil, fmt.Errorf("choose the new master with --id: see 'goddard cluster elect %s'. The ids begin with 1", group)
	}
	chosen := replicaOf(g, id)
	if chosen == nil {
		return nil, fmt.Errorf("group %s has no broker with the id %d: see 'goddard cluster elect %s'", group, id, group)
	}
	if !chosen.Alive {
		return nil, fmt.Errorf("broker %d at %s does not run, or cannot be master. Start it and read its log, or choose another one", id, chosen.BrokerAddr)
	}
	if err := Ping(ctx, a, chosen.BrokerAddr); err != nil { // the controllers notice a frozen broker only after a timeout
		return nil, fmt.Errorf("broker %d at %s does not respond: %w. Restart it, or choose another one", id, chosen.BrokerAddr, err)
	}
	return chosen, nil
}

// CheckElection returns why the controllers would not elect a broker that runs and is not the master. They check this again.
func CheckElection(g *protocol.GroupSyncState, chosen *protocol.ReplicaState, lossy bool) error {
	master := RunningMaster(g)
	switch {
	case lossy && master != nil:
		return fmt.Errorf("broker %d (%s) is the master of group %s, and runs: --lossy is for a group without one", master.BrokerID, master.BrokerAddr, chosen.BrokerName)
	case lossy, g.MasterEpoch == 0, InSync(g, chosen.BrokerID) && chosen.Suspect == "":
		return nil
	case master != nil:
		return fmt.Errorf("broker %d may lack acknowledged messages: wait until it is in sync", chosen.BrokerID)
	}
	return fmt.Errorf("broker %d may lack acknowledged messages: start a broker that is in sync. If none will come back, use --lossy", chosen.BrokerID)
}

// RunningMaster returns the master of a group, or nil if it has none that runs.
func RunningMaster(g *protocol.GroupSyncState) *protocol.ReplicaState {
	if g.MasterID != nil {
		if r := replicaOf(g, *g.MasterID); r != nil && r.Alive {
			return r
		}
	}
	return nil
}

// ReplicasOf returns all brokers of a group by id.
func ReplicasOf(g *protocol.GroupSyncState) []protocol.ReplicaState {
	return slices.SortedFunc(slices.Values(slices.Concat(g.InSync, g.NotInSync)), func(a, b protocol.ReplicaState) int { return cmp.Compare(a.BrokerID, b.BrokerID) })
}

func replicaOf(g *protocol.GroupSyncState, id int64) *protocol.ReplicaState {
	all := ReplicasOf(g)
	if i := slices.IndexFunc(all, func(r protocol.ReplicaState) bool { return r.BrokerID == id }); i >= 0 {
		return &all[i]
	}
	return nil
}

// InSync reports whether a broker is in the in-sync set of its group.
func InSync(g *protocol.GroupSyncState, id int64) bool {
	return slices.ContainsFunc(g.InSync, func(r protocol.ReplicaState) bool { return r.BrokerID == id })
}

// ElectionLoss describes what a group loses if a broker becomes the master by force. The ends of the logs of brokers that do not run are
// the last reported ones.
func ElectionLoss(g *protocol.GroupSyncState, chosen *protocol.ReplicaState) string {
	end := int64(0)
	for _, r := range g.InSync {
		end = max(end, r.LogEnd)
	}
	text := fmt.Sprintf("Acknowledged messages may be missing at broker %d. How many is not known.", chosen.BrokerID)
	if end > chosen.LogEnd {
		text = fmt.Sprintf("Acknowledged messages will be missing: the log of broker %d ends at %d, that of the group at %d or later (at least %s more).",
			chosen.BrokerID, chosen.LogEnd, end, textvalue.FormatBytes(end-chosen.LogEnd))
	}
	return text + "\nThe other brokers remove what the new master does not have, also when they start later: copy their data directories first if you need it." +
		"\nStop an old master that still runs without a connection to the controllers: it may accept messages, which are lost, too."
}
