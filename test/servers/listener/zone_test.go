// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package listener_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/routing/route"
	"github.com/goddard-mq/goddard/internal/testcluster/testrun"
	"github.com/goddard-mq/goddard/internal/testcluster/testsite"
	"github.com/goddard-mq/goddard/internal/testcluster/virtual"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// writableInZone returns the groups to which a client in a zone sends. Topics must have one queue in each group.
func (s *site) writableInZone(topic, zone string) (groups []string) {
	req := request(protocol.GetRouteInfoByTopic, "__ZONE_MODE=true __ZONE_NAME="+zone+" topic="+topic, "")
	r := route.New(topic, decode[protocol.TopicRouteData](s.t, s.connect(balancer).want(protocol.Success, req)))
	if len(r.Read) != len(groupNames) {
		s.t.Fatalf("a client in zone %s reads only %v", zone, r.Read)
	}
	for _, q := range r.Write {
		groups = append(groups, q.BrokerName)
	}
	return groups
}

func TestZoneMode(t *testing.T) { virtual.Test(t, testZoneMode) }

func testZoneMode(t *testing.T) {
	s := newSite(t)
	line := "server --console=false --set brokerName=broker-a --set mappedFileSizeCommitLog=16777216 --listener " + outside +
		" --join " + strings.Join([]string{testsite.Host(0), testsite.Host(1), testsite.Host(2)}, ",")
	for i := range 3 {
		s.Start(strings.Fields(fmt.Sprintf("%s --rack in-%s", line, testsite.Host(i)))...)
	}
	s.AwaitFormed(testsite.Members{NameServers: s.NameServers()})
	s.behind.Store(s.Servers[0])
	time.Sleep(2 * time.Minute) // The masters spread.
	s.run("topic create events orders --queues 1")
	sendsStayInZones := func() bool {
		for _, m := range s.Servers {
			want := slices.DeleteFunc(slices.Clone(groupNames), func(g string) bool { return s.masterOf(g) != m })
			if len(want) == 0 {
				want = groupNames
			}
			if !slices.Equal(s.writableInZone("events", "in-"+m.Host), want) {
				return false
			}
		}
		return true
	}
	testrun.Within(t, 5*time.Second, "sends stay in their zones", sendsStayInZones)
	s.run(s.election("broker-b"))
	testrun.Within(t, 5*time.Second, "sends follow the new master", sendsStayInZones)

	zone := "in-" + s.masterOf("broker-a").Host
	if got := s.writableInZone("orders", zone); len(got) == len(groupNames) {
		t.Fatalf("zone %s sends to %v", zone, got)
	}
	s.run("group create billing")
	lock := `{"consumerGroup":"billing","clientId":"c","mqSet":[{"topic":"orders","brokerName":"broker-c","queueId":0}]}`
	w := s.connect(balancer)
	w.want(protocol.Success, request(protocol.UpdateConsumerOffset, "bname=broker-c consumerGroup=billing topic=orders queueId=0 commitOffset=0", ""))
	w.want(protocol.Success, request(protocol.LockBatchMQ, "bname=broker-c", lock))
	testrun.Within(t, 10*time.Second, "a topic with an orderly group keeps its queues", func() bool {
		return slices.Equal(s.writableInZone("orders", zone), groupNames)
	})
	if !sendsStayInZones() {
		t.Error("the orderly group has changed the route of another topic")
	}
}
