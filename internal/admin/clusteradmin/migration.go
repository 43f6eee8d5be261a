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
	"github.com/goddard-mq/goddard/internal/admin/groupadmin"
	"github.com/goddard-mq/goddard/internal/cluster/migration"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// runsGoddard reports whether settings are those of a Goddard broker.
func runsGoddard(settings map[string]string) bool {
	_, ok := settings["haBindAddress"]
	return ok
}

// CheckSource returns what would not carry over from the broker at addr, which is nothing if the broker runs Goddard. It only reads.
func CheckSource(ctx context.Context, a *admin.Conn, addr string) (migration.Findings, error) {
	settings, err := a.SettingsAt(ctx, admin.SettingsServer{Addr: addr, Get: protocol.GetBrokerConfig})
	if err != nil {
		return nil, fmt.Errorf("ask %s for its settings: %w", addr, err)
	}
	if runsGoddard(settings) {
		return nil, nil
	}
	source, err := readSource(ctx, a, addr, settings)
	if err != nil {
		return nil, err
	}
	return migration.Check(source), nil
}

// readSource asks a Java broker for the facts that the rules need.
func readSource(ctx context.Context, a *admin.Conn, addr string, settings map[string]string) (s *migration.Source, err error) {
	s = &migration.Source{Addr: addr, Settings: settings}
	if s.Topics, s.StaticTopics, err = topicsAt(ctx, a, addr); err != nil {
		return nil, fmt.Errorf("ask %s for its topics: %w", addr, err)
	}
	if s.Groups, err = groupadmin.GroupsAt(ctx, a, addr); err != nil {
		return nil, fmt.Errorf("ask %s for its consumer groups: %w", addr, err)
	}
	info, err := runtimeInfoAt(ctx, a, addr)
	if err == nil {
		s.LogBegin, err = strconv.ParseInt(info["commitLogMinOffset"], 10, 64)
	}
	if err != nil {
		return nil, fmt.Errorf("ask %s where its log begins: %w", addr, err)
	}
	s.Version = info["brokerVersionDesc"]
	s.Disk = migration.DiskOf(info, time.Now())
	if s.Topics[migration.RocksDBHalfTopic] != nil {
		if s.RocksDBHalves, err = endOf(ctx, a, admin.Broker{Addr: addr}, migration.RocksDBHalfTopic, 0); err != nil {
			return nil, fmt.Errorf("ask %s for its transactions in RocksDB: %w", addr, err)
		}
	}
	return s, nil
}

// PlanMigration returns how to move each broker group of a target to Goddard. It only reads. With a *admin.PartialError, it returns the
// plans of the groups that have responded. accepted names the rules whose loss the operator has accepted.
func PlanMigration(ctx context.Context, a *admin.Conn, t admin.Target, accepted ...string) ([]*migration.Plan, error) {
	nodes, err := a.Nodes(ctx, t)
	if err != nil {
		return nil, err
	}
	nameServers, err := a.NameServers(ctx)
	if err != nil {
		return nil, err
	}
	members := map[string][]admin.Node{}
	var firsts []admin.Node
	for _, n := range nodes {
		if members[n.Name] == nil {
			firsts = append(firsts, n)
		}
		members[n.Name] = append(members[n.Name], n)
	}
	plans, err := admin.Each("check the broker group", firsts, func(first admin.Node) (*migration.Plan, error) {
		return planGroup(ctx, a, members[first.Name], nameServers)
	})
	plans = slices.DeleteFunc(plans, func(p *migration.Plan) bool { return p == nil })
	migration.ChooseWays(plans, accepted...)
	return plans, err
}

// planGroup reads a broker group. members are sorted by id.
func planGroup(ctx context.Context, a *admin.Conn, members []admin.Node, nameServers []string) (*migration.Plan, error) {
	p := &migration.Plan{Cluster: members[0].Cluster, Group: members[0].Name, NameServers: nameServers, SpareID: members[len(members)-1].ID + 1}
	var javaSlaves []string
	for _, n := range members {
		settings, err := a.SettingsAt(ctx, admin.NodeSettings(n))
		if err != nil {
			return nil, fmt.Errorf("ask %s for its settings: %w", n, err)
		}
		if n.ID == protocol.MasterID {
			p.Master = n.Addr
		}
		switch {
		case runsGoddard(settings):
		case n.ID != protocol.MasterID:
			javaSlaves = append(javaSlaves, n.Addr)
		default:
			if p.Source, err = readSource(ctx, a, n.Addr, settings); err != nil {
				return nil, err
			}
		}
	}
	if p.Master == "" {
		return nil, fmt.Errorf("group %s has no master: start it, or wait for the election", p.Group)
	}
	if p.Source != nil {
		p.Source.JavaSlaves = javaSlaves
	}
	return p, nil
}
