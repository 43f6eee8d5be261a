// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package watch

import (
	"context"
	"errors"
	"slices"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/clusteradmin"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// askMirror returns the report of a cluster that follows a source, and the groups that both sites lead. It asks brokers, because a name server
// of RocketMQ 4 does not answer unknown requests.
func askMirror(ctx context.Context, a *admin.Conn, nodes []clusteradmin.NodeInfo) (following *clusteradmin.MirrorReport, conflicts []clusteradmin.MirrorCopy) {
	for i := range nodes {
		if nodes[i].Table == nil {
			continue
		}
		switch r, err := clusteradmin.ReportMirror(ctx, a, nodes[i].Addr); {
		case errors.Is(err, clusteradmin.ErrNoMirror):
			return nil, nil
		case err == nil && r.Promoted():
			return nil, r.Conflicts()
		case err == nil:
			return r, r.Conflicts()
		}
	}
	return nil, nil
}

// setState adds the state of the controllers to a snapshot, if they belong to its cluster. state may be nil.
func (s *Snapshot) setState(state *clusteradmin.ClusterState) {
	s.State, s.Outage = nil, nil
	if state != nil && (state.Cluster == s.Cluster || slices.ContainsFunc(state.Groups, func(g protocol.GroupState) bool { return g.Cluster == s.Cluster })) {
		s.State, s.Outage = state, state.Outage()
		s.Outage.AddRefusals(s.Nodes)
	}
}
