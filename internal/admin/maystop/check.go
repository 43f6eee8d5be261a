// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package maystop

import (
	"context"
	"fmt"
	"slices"
	"strconv"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/clusteradmin"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Answer says whether a server may stop.
type Answer struct {
	Server   string    `json:"server"`
	MayStop  bool      `json:"mayStop"`
	Reserved bool      `json:"reserved"` // Other callers count the server as stopped.
	Blockers []Blocker `json:"obstacles"`

	stage   string // the announcement that the server holds
	allStop bool   // A stop is announced for every responding server.
	down    bool   // The server does not run.
}

// isFinal reports whether waiting cannot improve the answer.
func (a *Answer) isFinal() bool {
	return !slices.ContainsFunc(a.Blockers, func(o Blocker) bool { return !o.Permanent })
}

// hasLeader reports whether the controllers have a leader.
func (a *Answer) hasLeader() bool {
	return !slices.ContainsFunc(a.Blockers, func(o Blocker) bool { return o.Kind == NoLeader })
}

// check returns whether the server with an address may stop now. It changes nothing.
func check(ctx context.Context, conn *admin.Conn, server string) (*Answer, error) {
	s, err := takeSurvey(ctx, conn)
	if err != nil {
		return nil, err
	}
	if err := s.readSettings(ctx, conn, server); err != nil {
		return nil, err
	}
	answer := &Answer{Server: server, Blockers: s.blockers(server), allStop: s.allStop(), down: s.isDown(server)}
	answer.MayStop = len(answer.Blockers) == 0
	if report := s.reports[server]; report != nil {
		answer.stage = report.Stop
	}
	return answer, nil
}

// takeSurvey asks every server for its view of the cluster.
func takeSurvey(ctx context.Context, conn *admin.Conn) (*survey, error) {
	state, err := clusteradmin.State(ctx, conn)
	if err != nil {
		return nil, err
	}
	var servers []admin.Broker
	for _, server := range state.Servers {
		if state.Responding[server.Addr] {
			servers = append(servers, admin.Broker{Addr: server.Addr})
		}
	}
	// A server that fails to answer has no report, and so counts as absent.
	reports, _ := admin.Each("ask the servers", servers, func(server admin.Broker) (*protocol.ClusterState, error) {
		return readReport(ctx, conn, server.Addr)
	})
	s := &survey{
		ClusterState: state.ClusterState,
		reports:      map[string]*protocol.ClusterState{},
		minInSync:    map[string]int{},
	}
	for i, report := range reports {
		if report != nil {
			s.reports[servers[i].Addr] = report
		}
	}
	if leader := s.reports[s.Leader]; leader != nil {
		s.ClusterState = *leader
	} else {
		s.Leader = "" // The others have not yet noticed that their leader is gone.
	}
	return s, nil
}

// readReport returns one server's view of the cluster.
func readReport(ctx context.Context, conn *admin.Conn, server string) (*protocol.ClusterState, error) {
	req := &remoting.Command{Code: protocol.ControllerGetClusterState}
	return admin.Fetch[protocol.ClusterState](ctx, conn, server, req, "the state of the cluster")
}

// readSettings reads how many in-sync replicas each group of a server needs, from a broker that could be the master
// afterwards.
func (s *survey) readSettings(ctx context.Context, conn *admin.Conn, server string) error {
	var successors []admin.Broker
	byMajority := map[string]bool{}
	for _, g := range s.Groups {
		i := slices.IndexFunc(g.Brokers, func(b protocol.BrokerState) bool {
			return b.Server != server && s.brokerAbsence(b) == ""
		})
		if i >= 0 && hasInSyncReplica(g, server) {
			byMajority[g.Name] = g.Quorum > 0
			successors = append(successors, admin.Broker{Name: g.Name, Addr: conn.RouteAddr(g.Brokers[i].Addr)})
		}
	}
	values, err := admin.Each("read minInSyncReplicas", successors, func(b admin.Broker) (int, error) {
		settings, err := conn.SettingsAt(ctx, admin.NodeSettings(admin.Node{Broker: b}))
		if err != nil {
			return 0, err
		}
		return neededInSync(settings, byMajority[b.Name])
	})
	for i, b := range successors {
		s.minInSync[b.Name] = values[i]
	}
	return err
}

// neededInSync returns the number of in-sync replicas below which a master with these settings refuses sends.
func neededInSync(settings map[string]string, byMajority bool) (needed int, err error) {
	keys := []string{"minInSyncReplicas"}
	if byMajority && settings["allAckInSyncStateSet"] == "false" {
		keys = append(keys, "inSyncReplicas")
	}
	for _, key := range keys {
		value, err := strconv.Atoi(settings[key])
		if err != nil {
			return 0, fmt.Errorf("the broker reports no valid value of %s: %w", key, err)
		}
		needed = max(needed, value)
	}
	return needed, nil
}
