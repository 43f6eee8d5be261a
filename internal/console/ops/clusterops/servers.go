// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package clusterops

import (
	"context"
	"slices"

	"github.com/goddard-mq/goddard/internal/admin/clusteradmin"
	"github.com/goddard-mq/goddard/internal/admin/findings"
	"github.com/goddard-mq/goddard/internal/console/api"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// ServersPage shows the servers of a cluster with controllers, and where the brokers of each group are.
type ServersPage struct {
	Known   bool           `json:"known" doc:"false if the cluster has no controllers or no controller responds; servers and brokerGroups are then empty"`
	Outage  *api.Problem   `json:"outage,omitempty" doc:"cause and remedy of an outage of the cluster; absent if there is no outage"`
	Servers []ServerRow    `json:"servers" doc:"servers of the cluster"`
	Groups  []placementRow `json:"brokerGroups" doc:"broker groups, each with its master and replicas"`

	Resources []ServerResources `json:"resources" doc:"CPU, memory and disk of each server, also without controllers"`
}

type ServerRow struct {
	ID       string `json:"id" doc:"id of the server"`
	Address  string `json:"address" doc:"address of the server's controller"`
	Rack     string `json:"rack,omitempty" doc:"rack of the server; absent if the server has no rack or the cluster does not place brokers automatically"`
	Down     bool   `json:"down" doc:"true if the server is considered down"`
	OtherKey bool   `json:"otherKey,omitempty" doc:"true if the server is running but cannot be reached because it has a different cluster key"`
	Role     string `json:"role" enum:"leader|voter|learner" doc:"role of the server's controller; the leader and the voters count for the majority, and learners do not"`
	Brokers  int    `json:"brokers" doc:"number of brokers on the server"`
	Masters  int    `json:"masters" doc:"number of brokers on the server that are running as masters"`

	Impaired *impairment `json:"impaired,omitempty" doc:"why the server works much worse than the others, although it is running; absent if the server is not impaired"`
}

type impairment struct {
	Cause     string `json:"cause" doc:"cause of the impairment, with the same names as in the metric goddard_controller_server_impaired"`
	Value     int64  `json:"value" doc:"latest measurement of the cause, such as milliseconds for a slow disk or failures per second for failed reads"`
	Probation bool   `json:"probation" doc:"true if the cause has disappeared, but the server is still on probation"`
	Text      string `json:"text" doc:"description of the impairment for people"`
}

type placementRow struct {
	Name    string         `json:"name" doc:"name of the broker group"`
	Accepts bool           `json:"acceptsMessages" doc:"true if the group has a master that can accept messages"`
	Brokers []placedBroker `json:"brokers" doc:"brokers of the group"`
}

type placedBroker struct {
	ID      int64  `json:"id" doc:"id of the broker in its group, as used by the command goddard cluster elect"`
	Address string `json:"address" doc:"address of the broker, as host:port"`
	Server  string `json:"server,omitempty" doc:"address of the controller on the broker's server; absent if the broker's process has no controller"`
	State   string `json:"state" enum:"master|inSync|behind|down" doc:"state of the broker; inSync is a replica that has all acknowledged messages, and behind is a replica that is not in sync"`
	Move    string `json:"move,omitempty" enum:"copying|leaving" doc:"present only during a rebalance; copying is a new broker that copies the log, and leaving is a broker that is removed when enough others are in sync"`
}

// HasRacks reports whether any server has a rack.
func (p *ServersPage) HasRacks() bool {
	return slices.ContainsFunc(p.Servers, func(s ServerRow) bool { return s.Rack != "" })
}

// ServersQuery selects the order of the servers.
type ServersQuery struct {
	Sort string `json:"sort" enum:"address|rack|brokers|masters" doc:"column by which the servers are sorted; default: as the controllers list them"`
	api.Ordering
}

func ListServers(_ context.Context, c *api.Call, in *ServersQuery) (*ServersPage, error) {
	s := c.Snap.State
	p := &ServersPage{Known: s != nil, Outage: outage(c), Servers: []ServerRow{}, Groups: []placementRow{}}
	p.Resources = Resources(c)
	if s == nil {
		return p, nil
	}
	brokers, masters := map[string]int{}, map[string]int{}
	for i := range s.Groups {
		g := &s.Groups[i]
		row := placementRow{Name: g.Name, Accepts: s.Accepts(g), Brokers: []placedBroker{}}
		for _, b := range g.Brokers {
			row.Brokers = append(row.Brokers, placedBroker{ID: b.ID, Address: b.Addr, Server: b.Server, State: stateOfBroker(b), Move: b.Move})
			if brokers[b.Server]++; b.Master && b.Runs {
				masters[b.Server]++
			}
		}
		p.Groups = append(p.Groups, row)
	}
	for _, server := range s.Servers {
		row := ServerRow{ID: server.ID, Address: server.Addr, Rack: server.Rack, Down: s.IsDown(server.Addr), OtherKey: server.OtherKey, Role: "learner", Brokers: brokers[server.Addr], Masters: masters[server.Addr]}
		if server.Addr == s.Leader {
			row.Role = "leader"
		} else if server.Votes {
			row.Role = "voter"
		}
		for _, i := range s.Impairments() {
			if i.Server == server.Addr {
				row.Impaired = &impairment{i.Cause, i.Value, i.Probation, clusteradmin.DescribeImpairment(&i).In(c.Say)}
			}
		}
		p.Servers = append(p.Servers, row)
	}
	api.Sort(c, p.Servers, in.Sort, in.Ordering,
		api.LowestFirst("address", func(s ServerRow) string { return s.Address }),
		api.LowestFirst("rack", func(s ServerRow) string { return s.Rack }),
		api.HighestFirst("brokers", func(s ServerRow) int { return s.Brokers }),
		api.HighestFirst("masters", func(s ServerRow) int { return s.Masters }),
	)
	return p, nil
}

func stateOfBroker(b protocol.BrokerState) string {
	switch {
	case !b.Runs:
		return "down"
	case b.Master:
		return "master"
	case b.InSync:
		return "inSync"
	}
	return "behind"
}

// outage returns the headline about failed servers, or nil.
func outage(c *api.Call) *api.Problem {
	if c.Snap.Outage == nil {
		return nil
	}
	facts := &findings.Facts{Outage: c.Snap.Outage}
	return new(problemOf(c, findings.Translate(findings.Judge(facts), c.Say)[0]))
}
