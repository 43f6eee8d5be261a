// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package controller_test

import (
	"slices"
	"testing"

	"github.com/goddard-mq/goddard/internal/testcluster/testport"
	"github.com/goddard-mq/goddard/internal/testcluster/testrun"
	"github.com/goddard-mq/goddard/internal/testcluster/virtual"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Only the leader extends the lease of a master, only while it can reach a majority, and never while another master is to be elected.
func TestLeases(t *testing.T) { virtual.Test(t, testLeases) }

func testLeases(t *testing.T) {
	servers := startCluster(t, 3)
	c := newClient(t)
	needsLease := func(q *protocol.RegisterReplicaRequest) { q.Lease = true }
	testrun.Eventually(t, "there is a leader", func() bool { return c.metadata(servers[0]).LeaderAddr != "" })
	brokers := map[int64]*broker{}
	for range 2 {
		b := startBroker(t, c, servers, testport.Listen(t), 0, 1, needsLease)
		brokers[b.id] = b
	}
	var first, other *broker
	testrun.Eventually(t, "there is a master", func() bool {
		g := c.group(servers)
		if g.MasterID != nil {
			first, other = brokers[*g.MasterID], brokers[3-*g.MasterID]
		}
		return first != nil
	})
	testrun.Eventually(t, "its lease is extended", func() bool { return first.leases.Load() > 2 })
	if n := other.leases.Load(); n > 0 {
		t.Errorf("a broker that is not the master has got %d leases", n)
	}
	set := protocol.SyncStateSet{Members: []int64{1, 2}, Epoch: c.group(servers).SyncStateSetEpoch, Registrations: map[int64]int64{1: 1, 2: 1}}
	if code := c.ask(servers, protocol.ControllerAlterSyncStateSet, &protocol.AlterSyncStateSetRequest{BrokerName: "broker-a", MasterID: first.id, MasterEpoch: 1}, &set, nil, nil); code != 0 {
		t.Fatalf("change the in-sync set: %d", code)
	}

	if code := c.ask(servers, protocol.ControllerElectMaster, &protocol.ElectMasterRequest{BrokerName: "broker-a", BrokerID: first.id, Designate: true}, nil, nil, nil); code != protocol.ControllerMasterStillExist {
		t.Errorf("choose the present master: code %d", code)
	}
	// The election waits until the lease has ended. On a busy machine, another controller would not wait so long for the leader.
	leaderFirst := slices.Clone(servers)
	leader := c.metadata(servers[0]).LeaderAddr
	if i := slices.IndexFunc(servers, func(s *server) bool { return s.addr == leader }); i > 0 {
		leaderFirst[0], leaderFirst[i] = leaderFirst[i], leaderFirst[0]
	}
	var info protocol.MasterInfo
	if code := c.ask(leaderFirst, protocol.ControllerElectMaster, &protocol.ElectMasterRequest{BrokerName: "broker-a", BrokerID: other.id, Designate: true}, nil, &info, nil); code != 0 ||
		info.MasterID == nil || *info.MasterID != other.id {
		t.Fatalf("choose the other broker: code %d, %+v", code, info)
	}
	testrun.Eventually(t, "the lease of the new master is extended", func() bool { return other.leases.Load() > 2 })

	testrun.Eventually(t, "there is a leader", func() bool { leader = c.metadata(servers[0]).LeaderAddr; return leader != "" })
	i := slices.IndexFunc(servers, func(s *server) bool { return s.addr == leader })
	for _, s := range slices.Delete(slices.Clone(servers), i, i+1) {
		s.stop()
	}
	testrun.Eventually(t, "the leader notices that it has no majority", func() bool { return c.metadata(servers[i]).LeaderAddr == "" })
	responses := other.responses.Load()
	testrun.Eventually(t, "earlier responses have arrived", func() bool { return other.responses.Load() > responses+1 })
	leases := other.leases.Load()
	testrun.Eventually(t, "it still answers", func() bool { return other.responses.Load() > responses+4 })
	if n := other.leases.Load(); n != leases {
		t.Errorf("without a majority, the lease was extended %d times", n-leases)
	}
}
