// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package clusteradmin

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/sleep"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// deadReplica is a broker of a server that does not run.
type deadReplica struct {
	group string
	state protocol.GroupSyncState // of the group
	id    int64
}

// deadReplicasOf returns the brokers of a server that do not run.
func deadReplicasOf(ctx context.Context, a *admin.Conn, server string) ([]deadReplica, error) {
	nodes, err := a.Nodes(ctx, admin.Target{})
	if err != nil {
		return nil, err
	}
	var groups []string
	for _, n := range nodes {
		if !slices.Contains(groups, n.Name) {
			groups = append(groups, n.Name)
		}
	}
	states, err := SyncStates(ctx, a, groups)
	if err != nil {
		return nil, err
	}
	var dead []deadReplica
	for _, name := range groups {
		state := states[name]
		for _, r := range ReplicasOf(&state) {
			if !r.Alive && r.Server == server {
				dead = append(dead, deadReplica{name, state, r.BrokerID})
			}
		}
	}
	return dead, nil
}

// RemovableBrokers returns the names and ids of the brokers of a server that do not run. It returns an error if a group would lose its master, or
// its only broker with all messages. If another broker can be elected, it waits for that.
func RemovableBrokers(ctx context.Context, a *admin.Conn, server string, timeout time.Duration) ([]string, error) {
	for end := time.Now().Add(timeout); ; {
		dead, err := deadReplicasOf(ctx, a, server)
		if err != nil {
			return nil, err
		}
		i := slices.IndexFunc(dead, func(r deadReplica) bool {
			last := len(r.state.InSync) == 1 && r.state.InSync[0].BrokerID == r.id
			return last || r.state.MasterID != nil && *r.state.MasterID == r.id
		})
		if i < 0 {
			names := []string{}
			for _, r := range dead {
				names = append(names, r.group+" "+strconv.FormatInt(r.id, 10))
			}
			return names, nil
		}
		if time.Now().After(end) {
			group, remedy := dead[i].group, "choose another master first: 'goddard cluster elect %s --lossy'"
			if len(ReplicasOf(&dead[i].state)) == 1 {
				remedy = "remove the group first: 'goddard mqadmin cleanBrokerMetadata -c CLUSTER -bn %s'"
			}
			return nil, fmt.Errorf("%s was not removed: it has the only broker with all messages of group %s. Start it until others are in sync. "+
				"If its disk is lost, "+remedy, server, group, group)
		}
		if !sleep.For(ctx, ElectionPoll) {
			return nil, ctx.Err()
		}
	}
}

// ElectionPoll is the time between two looks for a new master.
const ElectionPoll = 100 * time.Millisecond
