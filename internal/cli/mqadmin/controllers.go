// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package mqadmin

import (
	"maps"
	"slices"
	"strings"

	"github.com/goddard-mq/goddard/internal/admin/clusteradmin"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// controllers returns the addresses in -a; without it, the name servers are asked for them.
func (c *call) controllers() []string {
	return strings.FieldsFunc(c.get("a", ""), func(r rune) bool { return r == ';' || r == ',' })
}

func getControllerMetaData(c *call) error {
	info, err := clusteradmin.ReadControllers(c.ctx, c.admin, c.controllers()...)
	if err != nil {
		return err
	}
	c.printf("\n#ControllerGroup\t%s\n#ControllerLeaderId\t%s\n#ControllerLeaderAddress\t%s\n", info.Group, info.LeaderID, info.LeaderAddr)
	for peer := range strings.SplitSeq(strings.TrimSuffix(info.Peers, ";"), ";") {
		c.printf("#Peer:\t%s\n", peer)
	}
	return nil
}

func getSyncStateSet(c *call) error {
	names := []string{c.get("b", "")}
	if names[0] == "" {
		t, err := c.target()
		if err != nil {
			return err
		}
		nodes, err := c.admin.Nodes(c.ctx, t)
		if err != nil {
			return err
		}
		names = nil
		for _, n := range nodes {
			names = append(names, n.Name)
		}
		names = slices.Compact(names)
	}
	return c.repeat(func() error {
		groups, err := clusteradmin.SyncStates(c.ctx, c.admin, names, c.controllers()...)
		if err != nil {
			return err
		}
		for _, name := range slices.Sorted(maps.Keys(groups)) {
			g := groups[name]
			master := int64(-1)
			if g.MasterID != nil {
				master = *g.MasterID
			}
			c.printf("\n#brokerName\t%s\n#MasterBrokerId\t%d\n#MasterAddr\t%s\n#MasterEpoch\t%d\n#SyncStateSetEpoch\t%d\n#SyncStateSetNums\t%d\n",
				name, master, g.MasterAddr, g.MasterEpoch, g.SyncStateSetEpoch, len(g.InSync))
			for _, part := range []struct {
				title    string
				replicas []protocol.ReplicaState
			}{{"InSyncReplica", g.InSync}, {"NotInSyncReplica", g.NotInSync}} {
				for _, r := range part.replicas {
					c.printf("\n%s:\tReplicaIdentity{brokerName='%s', brokerId=%d, brokerAddress='%s', alive=%t}\n", part.title, r.BrokerName, r.BrokerID, r.BrokerAddr, r.Alive)
				}
			}
		}
		return nil
	})
}

func getBrokerEpoch(c *call) error {
	t, err := c.target()
	if err != nil {
		return err
	}
	return c.repeat(func() error {
		all, err := clusteradmin.ReadLogEpochs(c.ctx, c.admin, t)
		for _, e := range all {
			c.printf("\n\n#clusterName\t%s\n#brokerName\t%s\n#brokerAddr\t%s\n#brokerId\t%d", e.EpochCache.Cluster, e.EpochCache.Name, e.Addr, e.EpochCache.ID)
			for i, part := range e.Epochs {
				if i == len(e.Epochs)-1 {
					part.End = e.LogEnd
				}
				c.printf("\n#Epoch: EpochEntry{epoch=%d, startOffset=%d, endOffset=%d}", part.Epoch, part.Start, part.End)
			}
		}
		c.printf("\n")
		return err
	})
}

func electMaster(c *call) error {
	id, err := c.number("b", 0)
	if err != nil {
		return err
	}
	m, err := clusteradmin.ElectMaster(c.ctx, c.admin, c.values["c"], c.values["bn"], id, c.controllers()...)
	if err != nil {
		return err
	}
	c.printf("\n#ClusterName\t%s\n#BrokerName\t%s\n#BrokerMasterAddr\t%s\n#MasterEpoch\t%d\n#SyncStateSetEpoch\t%d\n",
		c.values["c"], c.values["bn"], m.MasterAddr, m.MasterEpoch, m.SyncStateSetEpoch)
	return nil
}

func cleanBrokerMetadata(c *call) error {
	if !c.has("l") && !c.has("c") {
		return usageError("use -c CLUSTER, or -l to remove brokers that run")
	}
	ids := strings.FieldsFunc(c.get("b", ""), func(r rune) bool { return r == ';' || r == ',' })
	if err := clusteradmin.ForgetReplicas(c.ctx, c.admin, c.get("c", ""), c.values["bn"], ids, c.has("l"), c.controllers()...); err != nil {
		return err
	}
	c.printf("clear broker %s metadata from controller success! \n", c.values["bn"])
	return nil
}
