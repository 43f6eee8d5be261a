// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package kafka_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/goddard-mq/goddard/internal/routing/coordinator"
	"github.com/goddard-mq/goddard/internal/testcluster/testsite"
	"github.com/goddard-mq/goddard/internal/testcluster/virtual"
)

// groupAt returns the name of a consumer group that a broker group coordinates among some.
func groupAt(broker string, others ...string) string {
	masters := coordinator.Masters{broker: ""}
	for _, name := range others {
		masters[name] = ""
	}
	for i := 0; ; i++ {
		if name := fmt.Sprint("lake", i); masters.Of(name) == broker {
			return name
		}
	}
}

func TestMembersShareATopic(t *testing.T) { virtual.Test(t, testMembersShareATopic) }

func testMembersShareATopic(t *testing.T) {
	s := cluster(t)
	s.run("topic create orders -q 2")
	one, two := s.reader("data.lake", "orders", kgo.ClientID("one")), s.reader("data.lake", "orders", kgo.ClientID("two"))
	s.awaitStable(s.dial(1), "data.lake", 2)
	s.fill("orders", 6, 0, 60)
	s.await("all is read", func() bool { return len(valuesRead(one, two)) == 60 })
	if a, b := len(valuesRead(one)), len(valuesRead(two)); a != 30 || b != 30 {
		t.Fatalf("the members have read %d and %d records", a, b)
	}
	s.await("all is committed", func() bool { v := s.view("data.lake"); return v.Lag == 0 && len(v.Progress) >= 6 })
	v, queues := s.view("data.lake"), map[string]int{}
	for _, p := range v.Progress {
		name, _, _ := strings.Cut(p.Client, "-")
		queues[name]++
	}
	if len(v.Members) != 2 || v.Members[0].Fault != "" || !strings.HasPrefix(v.Members[0].Addr, "10.7.2.1:") ||
		queues["one"] != 3 || queues["two"] != 3 {
		t.Fatalf("described as %+v", v)
	}
	one.Close()
	s.fill("orders", 6, 60, 120)
	s.await("the other member takes over", func() bool { return len(valuesRead(two)) == 90 })
	two.Close()
	if v := s.view("data.lake"); len(v.Members) != 0 {
		t.Fatalf("after all have left: %+v", v)
	}
}

func TestAnyServerServesAMember(t *testing.T) { virtual.Test(t, testAnyServerServesAMember) }

func testAnyServerServesAMember(t *testing.T) {
	s := cluster(t)
	s.run("topic create orders -q 1")
	old := s.dial(0).join("lake", "", "orders")
	now := s.dial(1).join("lake", old.id, "orders")
	for i := range s.Servers {
		w := s.dial(i)
		found := ask[*kmsg.FindCoordinatorResponse](w, &kmsg.FindCoordinatorRequest{Version: 4, CoordinatorKeys: []string{"lake"}})
		if c := found.Coordinators[0]; c.ErrorCode != 0 || c.Host != testsite.Host(i) {
			t.Fatalf("server %d names %+v", i, c)
		}
		wantCode(t, "Heartbeat", w.heartbeat(now), nil)
		w.commit(nil, now, "orders", "", 1, 2, 3)
		w.commit(kerr.IllegalGeneration, old, "orders", "", 9, 9, 9)
		w.commit(kerr.UnknownMemberID, seat{"lake", "nobody", now.generation}, "orders", "", 9, 9, 9)
		w.commit(kerr.UnknownMemberID, outsider("lake"), "orders", "", 9, 9, 9)
		w.wantCommitted("lake", "orders", 1, 2, 3)
	}
	found := ask[*kmsg.FindCoordinatorResponse](s.dial(0), &kmsg.FindCoordinatorRequest{Version: 3, CoordinatorKey: "tx", CoordinatorType: 1})
	wantCode(t, "a transactional id", found.ErrorCode, kerr.TransactionalIDAuthorizationFailed)
	if !s.Servers[0].Printed("transactions are not supported") {
		t.Error("the log does not name the reason")
	}
}

// Each server is the coordinator of one of the groups.
func TestGroupsKeepTheirMembersInAFailover(t *testing.T) {
	t.Parallel()
	for name, fault := range map[string]func(s *site){
		"killed":  func(s *site) { s.Servers[1].Kill() },
		"stopped": func(s *site) { s.Servers[1].Stop() },
		"cut off": func(s *site) { s.t.Cleanup(s.Cut(virtual.Around(s.Servers[1].Host))) },
	} {
		virtual.Run(t, name, func(t *testing.T) {
			s := cluster(t)
			s.run("topic create orders -q 2")
			readers, seats := map[string][]*reader{}, []seat{}
			for _, broker := range []string{"broker-a", "broker-b", "broker-c"} {
				group := groupAt(broker, "broker-a", "broker-b", "broker-c")
				readers[group] = []*reader{s.reader(group, "orders"), s.reader(group, "orders")}
			}
			for i := range 12 {
				seats = append(seats, s.dial(0).join(fmt.Sprint("seated", i), "", "orders"))
				s.dial(0).commit(nil, seats[i], "orders", "", 1, 2, 3, 4, 5, 6)
			}
			s.fill("orders", 6, 0, 60)
			fault(s)
			time.Sleep(20 * time.Second)
			s.fill("orders", 6, 60, 120)
			for _, members := range readers {
				s.await("all is read", func() bool { return len(valuesRead(members...)) == 120 })
			}
			w := s.dial(2) // Reading can take a minute, and a server closes a new connection that stays silent for 30 s.
			for group := range readers {
				s.awaitStable(w, group, 2)
				s.await("all is committed", func() bool {
					return !slices.ContainsFunc(w.committed(group, "orders", 6).Topics[0].Partitions,
						func(p kmsg.OffsetFetchResponseTopicPartition) bool { return p.Offset != 20 })
				})
			}
			for _, m := range seats {
				wantCode(t, "Heartbeat in "+m.group, w.heartbeat(m), nil)
				w.wantCommitted(m.group, "orders", 1, 2, 3, 4, 5, 6)
				w.commit(nil, m, "orders", "", 20, 20, 20, 20, 20, 20)
			}
		})
	}
}

// The brokers have fixed roles, and the topic stays available.
func TestCoordinatorFollowsTheBrokerGroups(t *testing.T) {
	virtual.Test(t, testCoordinatorFollowsTheBrokerGroups)
}

func testCoordinatorFollowsTheBrokerGroups(t *testing.T) {
	s := single(t, "--set", "brokerName=broker-a")
	s.run("topic create orders -q 1")
	group, first := groupAt("broker-b", "broker-a"), s.dial(0)
	before := first.join(group, "", "orders")
	first.commit(nil, before, "orders", "", 1)

	flags := []string{"--nameserver", testsite.Host(0) + ":9876", "--set", "brokerName=broker-b", "--log-level", "info"}
	added := s.Start(slices.Concat(serverArgs, flags)...)
	s.await("the group has moved", func() bool {
		wantKept(t, first.heartbeat(before))
		return added.Printed("a group continues") && added.Printed(":9092")
	})
	time.Sleep(2 * coordinator.Refresh)
	first.commit(nil, before, "orders", "", 2)
	after := s.dial(1).join(group, before.id, "orders")
	if !added.Printed("have divided their work") {
		t.Fatal("the new broker group does not coordinate")
	}

	added.Kill()
	first.awaitHeartbeat(s, after)
	first.commit(kerr.IllegalGeneration, before, "orders", "", 9)
	first.commit(nil, after, "orders", "", 3)
	first.wantCommitted(group, "orders", 3)
}

// wantKept fails for a response to a heartbeat after which a client would join again.
func wantKept(t *testing.T, code int16) {
	t.Helper()
	if code != kerr.NotCoordinator.Code && code != kerr.CoordinatorNotAvailable.Code {
		wantCode(t, "Heartbeat", code, nil)
	}
}

// awaitHeartbeat waits until a coordinator accepts a member, which must not have to join again.
func (w wire) awaitHeartbeat(s *site, m seat) {
	w.t.Helper()
	s.await("a coordinator responds", func() bool {
		code := w.heartbeat(m)
		wantKept(s.t, code)
		return code == 0
	})
}

func TestGroupsAndCommitsOutliveASingleServer(t *testing.T) {
	t.Parallel()
	for name, end := range map[string]func(*testsite.Server){
		"killed":  func(server *testsite.Server) { server.Kill() },
		"stopped": func(server *testsite.Server) { server.Stop() },
	} {
		virtual.Run(t, name, func(t *testing.T) {
			s := single(t, "--data", t.TempDir())
			s.run("topic create orders -q 1")
			s.fill("orders", 1, 0, 5)
			w := s.dial(0)
			stays, leaves := w.join("stays", "", "orders"), w.join("leaves", "", "orders")
			w.commit(nil, leaves, "orders", "", 4)
			w.leave(leaves)
			w.commit(nil, stays, "orders", "stream time", 3)

			old := s.Servers[0]
			end(old)
			restarted := s.StartOn(old.Machine, old.Args...)
			s.await("the server is ready again", func() bool { return restarted.Printed(":9092") })
			w = s.dial(0)
			w.awaitHeartbeat(s, stays)
			wantCode(t, "Heartbeat after leaving", w.heartbeat(leaves), kerr.UnknownMemberID)
			w.wantCommitted("leaves", "orders", 4)
			if p := w.committed("stays", "orders", 1).Topics[0].Partitions[0]; p.Offset != 3 || *p.Metadata != "stream time" {
				t.Errorf("the commit has become %d with %q", p.Offset, *p.Metadata)
			}
		})
	}
}

func TestOffsetAtAStoppedBrokerGroupIsNotMissing(t *testing.T) {
	virtual.Test(t, testOffsetAtAStoppedBrokerGroupIsNotMissing)
}

func testOffsetAtAStoppedBrokerGroupIsNotMissing(t *testing.T) {
	s := newSite(t)
	s.StartCluster(3, slices.Concat(serverArgs, []string{"--replicas", "1"})...)
	s.run("cluster upgrade finish")
	brokers := []string{"broker-a", "broker-b", "broker-c"}
	for _, broker := range brokers {
		s.run("topic create -q 1 --broker", broker, broker+"-only")
		s.dial(1).commit(nil, outsider("lake"), broker+"-only", "", 7)
	}
	s.Servers[0].Stop()
	time.Sleep(time.Minute)
	w, unavailable := s.dial(2), 0
	for _, broker := range brokers {
		if code := w.committed("lake", broker+"-only", 1).ErrorCode; code != 0 {
			wantCode(t, "OffsetFetch", code, kerr.CoordinatorLoadInProgress)
			unavailable++
		} else {
			w.wantCommitted("lake", broker+"-only", 7)
		}
		wantCode(t, "Heartbeat at another server", s.dial(1).heartbeat(w.join(groupAt(broker, brokers...), "", "orders")), nil)
	}
	if unavailable != 1 {
		t.Errorf("%d offsets are not available", unavailable)
	}
}

func TestStaticMemberKeepsItsPartitions(t *testing.T) {
	virtual.Test(t, testStaticMemberKeepsItsPartitions)
}

func testStaticMemberKeepsItsPartitions(t *testing.T) {
	s := single(t)
	s.run("topic create orders -q 4")
	w := s.dial(0)
	one := s.reader("lake", "orders", kgo.InstanceID("one"))
	s.awaitStable(w, "lake", 1)
	two := s.reader("lake", "orders", kgo.InstanceID("two"))
	s.awaitStable(w, "lake", 2)
	time.Sleep(20 * time.Second)
	_, generation := one.GroupMetadata()
	two.Close()
	two = s.reader("lake", "orders", kgo.InstanceID("two"))
	s.fill("orders", 4, 0, 4)
	s.await("both read", func() bool { return len(valuesRead(one)) == 2 && len(valuesRead(two)) == 2 })
	if _, now := two.GroupMetadata(); now != generation {
		t.Errorf("the generation has changed from %d to %d", generation, now)
	}
	two.Close()
	left := ask[*kmsg.LeaveGroupResponse](w, &kmsg.LeaveGroupRequest{
		Version: 5, Group: "lake", Members: []kmsg.LeaveGroupRequestMember{{InstanceID: new("two")}, {InstanceID: new("three")}},
	})
	wantCode(t, "a static member is removed", left.Members[0].ErrorCode, nil)
	wantCode(t, "an unknown one is removed", left.Members[1].ErrorCode, kerr.UnknownMemberID)
}

// Kafka Connect has its own protocol type, whose metadata is not that of consumers.
func TestOtherProtocolTypeIsPassedOn(t *testing.T) { virtual.Test(t, testOtherProtocolTypeIsPassedOn) }

func testOtherProtocolTypeIsPassedOn(t *testing.T) {
	w := single(t).dial(0)
	const opaque = "\x00\x01\xff\xff\xfe"
	req := joinRequest("workers", "")
	req.Version, req.ProtocolType, req.Protocols[0].Metadata = 9, "connect", []byte(opaque)
	joined := ask[*kmsg.JoinGroupResponse](w, req)
	wantCode(t, "the first JoinGroup", joined.ErrorCode, kerr.MemberIDRequired)
	req.MemberID = joined.MemberID
	joined = ask[*kmsg.JoinGroupResponse](w, req)
	synced := ask[*kmsg.SyncGroupResponse](w, &kmsg.SyncGroupRequest{
		Version: 5, Group: "workers", MemberID: req.MemberID, Generation: joined.Generation, ProtocolType: new("connect"), Protocol: joined.Protocol,
		GroupAssignment: []kmsg.SyncGroupRequestGroupAssignment{{MemberID: req.MemberID, MemberAssignment: []byte(opaque)}},
	})
	if string(joined.Members[0].ProtocolMetadata) != opaque || string(synced.MemberAssignment) != opaque || *synced.ProtocolType != "connect" {
		t.Fatalf("got %+v and %+v", joined, synced)
	}
	w.wantJoinRefused(kerr.InconsistentGroupProtocol, "workers")
	if got := groups([]wire{w}); got != "workers:connect:Stable" {
		t.Errorf("listed as %q", got)
	}
}

func TestGroupWithManyPartitions(t *testing.T) { virtual.Test(t, testGroupWithManyPartitions) }

func testGroupWithManyPartitions(t *testing.T) {
	const count = 4000
	s := single(t)
	s.run("topic create t -q", fmt.Sprint(count))
	offsets := make([]int64, count)
	s.dial(0).commit(nil, outsider("g"), "t", "", offsets...)
	s.dial(0).wantCommitted("g", "t", offsets...)
	s.reader("g", "t")
	s.awaitStable(s.dial(0), "g", 1)
}
