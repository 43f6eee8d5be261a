// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package kafka_test

import (
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/goddard-mq/goddard/internal/testcluster/testsite"
	"github.com/goddard-mq/goddard/internal/testcluster/virtual"
)

// afterRestart returns a member whose coordinator has kept running while the master of its partition was restarted. The
// partition had 2 records then, and has 6 now. So a position of 4 looks like one from a lost tail.
func afterRestart(t *testing.T) (*site, wire, seat) {
	s := newSite(t)
	s.StartCluster(3, slices.Concat(serverArgs, []string{"--replicas", "1"})...)
	s.run("topic create orders -q 1")
	s.fill("orders", 1, 0, 2)
	described := ask[*kmsg.MetadataResponse](s.dial(0), &kmsg.MetadataRequest{Version: 8})
	leader := described.Topics[0].Partitions[0].Leader
	host := described.Brokers[slices.IndexFunc(described.Brokers, func(b kmsg.MetadataResponseBroker) bool { return b.NodeID == leader })].Host
	i := slices.IndexFunc(s.Servers, func(server *testsite.Server) bool { return server.Host == host })

	w := s.dial((i + 1) % 3)
	m := w.join(groupAt("broker-b", "broker-a", "broker-c"), "", "orders")
	w.commit(nil, m, "orders", "", 1)
	old := s.Servers[i]
	old.Kill()
	restarted := s.StartOn(old.Machine, append(old.Args, "--data", old.Data)...)
	s.await("the server is ready again", func() bool { return restarted.Printed(":9092") })
	s.fill("orders", 1, 2, 6)
	time.Sleep(6 * time.Second) // The coordinator renews the roster.
	wantCode(t, "Heartbeat after the restart", w.heartbeat(m), nil)
	return s, w, m
}

func TestReadBeyondALostEnd(t *testing.T) { virtual.Test(t, testReadBeyondALostEnd) }

func testReadBeyondALostEnd(t *testing.T) {
	s, w, m := afterRestart(t)
	for _, offset := range []int64{4, 9} {
		if p := w.fetch("orders", 0, offset)[0]; p.ErrorCode != 0 || len(p.RecordBatches) > 0 {
			t.Fatalf("a fetch at %d gets %+v", offset, p)
		}
	}
	s.await("the member must join again", func() bool { return w.heartbeat(m) == kerr.UnknownMemberID.Code })
	m = w.join(m.group, "", "orders")
	w.wantCommitted(m.group, "orders", 1)
	if p := w.fetch("orders", 0, 4)[0]; len(p.RecordBatches) == 0 {
		t.Fatalf("after the member has joined again, a fetch gets %+v", p)
	}
	w.commit(nil, m, "orders", "", 6)
	time.Sleep(6 * time.Second)
	wantCode(t, "Heartbeat of the new member", w.heartbeat(m), nil)
}

func TestCommitBeyondALostEnd(t *testing.T) { virtual.Test(t, testCommitBeyondALostEnd) }

func testCommitBeyondALostEnd(t *testing.T) {
	_, w, m := afterRestart(t)
	time.Sleep(time.Minute)
	if p := w.fetch("orders", 0, 4)[0]; len(p.RecordBatches) == 0 {
		t.Fatalf("a late fetch gets %+v", p)
	}
	w.commit(kerr.CoordinatorLoadInProgress, m, "orders", "", 6)
	wantCode(t, "Heartbeat", w.heartbeat(m), kerr.UnknownMemberID)
	w.wantCommitted(m.group, "orders", 1)
}
