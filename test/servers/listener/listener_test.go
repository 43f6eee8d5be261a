// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package listener_test

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/client"
	"github.com/goddard-mq/goddard/internal/testcluster/testrun"
	"github.com/goddard-mq/goddard/internal/testcluster/virtual"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

const ok = protocol.Success

func TestOneServerNeedsNoNames(t *testing.T) { virtual.Test(t, testOneServerNeedsNoNames) }

func testOneServerNeedsNoNames(t *testing.T) {
	s := startSite(t, 1, "--listener", "outside=:9880,wrong.invalid:1,vip", "--listener", "inside=:9900")
	s.run("topic create orders")
	s.run("listener set outside "+balancer, balancer)
	for line, want := range map[string]string{"listener set other a:1": "no listener is called", "listener set outside 0.0.0.0:1": "that clients connect to"} {
		if out, ok := s.try(line); ok || !strings.Contains(out, want) {
			t.Errorf("%s: %s", line, out)
		}
	}
	for port, want := range map[string]string{"9880": balancer, "9900": "10.7.0.1:9900", "9876": "10.7.0.1:10911"} {
		if got := s.connect("10.8.0.1:" + port).route("orders"); !slices.Equal(got, []string{want}) {
			t.Errorf("the route at port %s has %v, want %s", port, got, want)
		}
	}
	s.run("mqadmin brokerStatus -b "+balancer, "commitLogMaxOffset")
	w := s.connect(balancer)
	s.connect("10.8.0.1:9878").want(ok, send("", "through the VIP channel"))
	w.want(ok, pull("", 0), "through the VIP channel")
	w.want(ok, request(protocol.GetTopicStatsInfo, "topic=orders", ""), "maxOffset")
	w.want(protocol.ServiceNotAvailable, send("broker-z", "x"), "broker-z")
	for _, code := range []int32{protocol.RegisterBroker, protocol.ControllerJoin, protocol.GetState, protocol.RelayConsumers, protocol.EndLongPolls, protocol.DeclareOrigin} {
		w.want(protocol.NoPermission, request(code, "", ""), "between servers")
	}
	s.connect(balancer).want(protocol.QueryNotFound, request(protocol.OpenTunnel, "addr=10.7.0.1:8080", ""), "no server")

	held := make(chan error, 1)
	w.Go(pull("", 1), time.Minute, func(_ *remoting.Command, err error) { held <- err })
	time.Sleep(time.Second)
	s.Servers[0].Stop()
	check(t, <-held)
}

func TestRequestsWithoutName(t *testing.T) { virtual.Test(t, testRequestsWithoutName) }

func testRequestsWithoutName(t *testing.T) {
	s := startSite(t, 3, "--listener", outside, "--listener", "old=:9900,10.8.0.1:9900,group-ports=2", "--set", "transactionCheckInterval=1000")
	w := s.connect(balancer)
	w.want(ok, request(protocol.UpdateAndCreateTopic, "topic=orders defaultTopic=TBW102 readQueueNums=1 writeQueueNums=1 perm=6 topicFilterType=SINGLE_TAG order=false", ""))
	if got := w.route("orders"); !slices.Equal(got, []string{balancer, balancer, balancer}) {
		t.Fatalf("the route has %v", got)
	}
	for _, req := range []*remoting.Command{send("", "x"), request(protocol.QueryMessage, "", ""), request(protocol.GetTopicStatsInfo, "topic=orders", "")} {
		w.want(protocol.SystemError, req, "names no broker", "group-ports=3")
	}
	w.want(ok, heartbeat("first"))
	w.want(ok, members(""), `["first"]`)
	for _, group := range groupNames {
		w.want(ok, members(group), "first")
		w.want(ok, request(protocol.LockBatchMQ, "", `{"clientId":"first","consumerGroup":"billing","mqSet":[{"topic":"orders","queueId":0,"brokerName":"`+group+`"}]}`), group)

		w.want(ok, request(protocol.SendMessageV2, "a=shop b=orders c=TBW102 d=1 e=0 f=4 g=1 h=0 i=TRAN_MSG\x01true\x02PGROUP\x01shop\x02UNIQ_KEY\x01"+group+"\x02 n="+group, "for "+group))
		var asked *remoting.Command
		testrun.Eventually(s.t, "the broker checks the transaction", func() bool {
			if len(w.pushed) > 0 {
				asked = <-w.pushed
			}
			return asked != nil && asked.Code == protocol.CheckTransactionState
		})
		end := request(protocol.EndTransaction, "producerGroup=shop commitOrRollback=8 fromTransactionCheck=true", "")
		for _, key := range []string{"tranStateTableOffset", "commitLogOffset", "msgId", "transactionId"} {
			end.Fields.Add(key, asked.Fields.Text(key))
		}
		check(t, w.Oneway(end))
		w.want(ok, pull(group, 0), "for "+group)
	}

	for _, behind := range s.Servers { // a port leads to the same group at all servers
		s.behind.Store(behind)
		addrs := s.connect("10.8.0.1:9900").route("orders")
		if !slices.Equal(addrs, []string{"10.8.0.1:9910", "10.8.0.1:9920", "10.8.0.1:9900"}) {
			t.Fatalf("the route has %v", addrs)
		}
		s.connect(addrs[0]).want(ok, pull("", 0), "for broker-a")
		s.connect(addrs[1]).want(ok, pull("", 0), "for broker-b")
		s.connect(addrs[2]).want(protocol.SystemError, pull("", 0), "group-ports=3")
	}

	check(t, w.Close())
	other := s.connect(balancer)
	testrun.Within(s.t, time.Second, "the client leaves all groups", func() bool { return other.call(members("")).Code != ok })
}

func TestConnectionOutlastsMaster(t *testing.T) {
	t.Parallel()
	for name, fail := range map[string]func(*site, *server){
		"killed":                      func(_ *site, m *server) { m.Kill() },
		"stopped":                     func(_ *site, m *server) { m.Stop() },
		"cut off":                     func(s *site, m *server) { s.t.Cleanup(s.Cut(virtual.Around(m.Host))) },
		"deposed in the same process": func(s *site, _ *server) { s.run(s.election("broker-a")) },
	} {
		virtual.Run(t, name, func(t *testing.T) {
			s := startSite(t, 3, "--listener", outside)
			s.run("topic create orders")
			master := s.relayFor("broker-a")
			if strings.HasPrefix(name, "deposed") {
				s.behind.Store(master)
			}
			w, gone := s.connect(balancer), s.connect(balancer)
			w.want(ok, heartbeat("stays"))
			gone.want(ok, heartbeat("leaves"))
			gone.want(ok, request(protocol.UnregisterClient, "clientID=leaves consumerGroup=billing", ""))
			w.want(ok, send("broker-a", "before"))
			var answered atomic.Bool
			w.Go(pull("broker-a", 1), time.Minute, func(_ *remoting.Command, err error) { answered.Store(err == nil) })
			time.Sleep(time.Second)

			fail(s, master)
			testrun.Within(s.t, 10*time.Second, "the held pull is answered", answered.Load)
			time.Sleep(3 * time.Second)
			s.connect(balancer).want(ok, members("broker-a"), `["stays"]`) // without a further request of the client
			w.want(ok, send("broker-a", "after"))
			w.want(ok, pull("broker-a", 0), "before")
			w.want(ok, pull("broker-a", 1), "after")
		})
	}
}

func TestIsolatedServerSendsClientsAway(t *testing.T) {
	virtual.Test(t, testIsolatedServerSendsClientsAway)
}

func testIsolatedServerSendsClientsAway(t *testing.T) {
	s := startSite(t, 3, "--listener", outside)
	w := s.connect(balancer)
	w.route("broker-a")
	around := virtual.Around(s.Servers[0].Host)
	defer s.Cut(func(from, to string) bool { return around(from, to) && from != clientHost && to != clientHost })()
	testrun.Within(s.t, 20*time.Second, "the connection is closed", w.Closed)
}

func TestServerWithSlowLinkSendsClientsAwayOnce(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		s := startSite(t, 3, "--listener", outside)
		w := s.connect(balancer)
		w.route("broker-a")
		defer s.Slow(virtual.Around(s.Servers[0].Host), virtual.Link{Delay: 150 * time.Millisecond})()
		if time.Sleep(25 * time.Second); w.Closed() {
			t.Fatal("the connection was closed before a load balancer could notice the fault")
		}
		testrun.Within(s.t, 25*time.Second, "the connection is closed", w.Closed)
		w = s.connect(balancer)
		w.route("broker-a")
		if time.Sleep(40 * time.Second); w.Closed() {
			t.Error("a client that has come back was sent away again")
		}
	})
}

func TestClientOutlastsRelay(t *testing.T) { virtual.Test(t, testClientOutlastsRelay) }

func testClientOutlastsRelay(t *testing.T) {
	s := startSite(t, 3, "--listener", outside)
	s.run("topic create orders --queues 1")
	p, err := client.NewProducer(s.options())
	check(t, err)
	defer p.Close()
	c, err := client.NewConsumer("billing", s.options(), client.StartAt(client.Beginning()), client.Orderly(time.Second),
		client.Subscribe("orders", client.Tags("*"), func(ctx context.Context, m *client.Received) error { return p.Reply(ctx, m, m.Body) }))
	check(t, err)
	check(t, c.Start(t.Context()))
	defer c.Close()
	askAllGroups := func() {
		time.Sleep(10 * time.Second)
		for i := range 2 * len(groupNames) {
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			reply, err := p.Request(ctx, &client.Message{Topic: "orders", Body: fmt.Append(nil, i)})
			if cancel(); err != nil || string(reply.Body) != fmt.Sprint(i) {
				t.Fatalf("request %d: %v, %v", i, reply, err)
			}
		}
	}
	askAllGroups()
	s.run("client list", clientHost)
	s.behind.Swap(s.Servers[1]).Kill()
	askAllGroups()
}

func TestCommandsNeedOneAddress(t *testing.T) { virtual.Test(t, testCommandsNeedOneAddress) }

func testCommandsNeedOneAddress(t *testing.T) {
	s := startSite(t, 3, "--listener", outside)
	s.run("topic create orders --queues 1")
	s.run("group create billing")
	s.run("produce orders one two three --keys 4711")
	s.run("consume orders --group billing --max 3", "one", "two", "three")
	s.run("message get --key 4711 --topic orders", "one", "two", "three")
	s.run("message browse orders", "one", "two", "three")
	s.run("topic describe orders", groupNames...)
	s.run("group describe billing", groupNames...)
	s.run("cluster describe", "10.7.0.1", "10.7.0.2", "10.7.0.3")
	s.run("cluster placement", groupNames...)
	s.run("cluster export", "orders")
	s.run("config set fileReservedTime=100")
	s.run("config get fileReservedTime", "100")
	s.run("quota set --topic orders --messages 1000")
	s.run("mqadmin clusterList", groupNames...)
	s.run("backup create file://" + t.TempDir())
	s.run(s.election("broker-b"))
	time.Sleep(5 * time.Second)
	s.run("cluster events", "broker-b")
	s.run("cluster scrub", groupNames...)
	s.run("debug bundle - --cpu-profile 0")
	s.run("cluster upgrade finish --yes")
	s.run("cluster rebalance --replicas 3 --yes")
	s.run("offset reset billing orders --to start --yes")
	s.run("listener set outside mq.example.com:1 --server 10.7.0.2:9876")
	if out := s.run("listener list"); strings.Count(out, balancer) != 2 {
		t.Error(out)
	}
	if out := s.run("listener set outside mq.example.com:2"); strings.Count(out, "mq.example.com:2") != 3 {
		t.Error(out)
	}
	s.run("topic delete orders --yes")
}

func TestListenerOfProxyFile(t *testing.T) { virtual.Test(t, testListenerOfProxyFile) }

func testListenerOfProxyFile(t *testing.T) {
	s := startSite(t, 1)
	file := filepath.Join(t.TempDir(), "rmq-proxy.json")
	check(t, os.WriteFile(file, []byte(`{"namesrvAddr":"10.7.0.1:9876","remotingListenPort":9880,"remotingAccessAddr":"10.8.0.1"}`), 0o600))
	s.behind.Store(s.Start("proxy", "-pc", file))
	time.Sleep(time.Second)
	s.run("topic create orders")
	s.run("produce orders hello")
	s.run("consume orders --max 1", "hello")
	s.run("listener list", "remoting", balancer)
}

func TestConnectionOutlastsItsLinkToTheMaster(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		s := startSite(t, 3, "--listener", outside)
		s.run("topic create orders")
		master := s.relayFor("broker-a")
		w := s.connect(balancer)
		w.want(ok, heartbeat("stays"))
		var answered atomic.Bool
		w.Go(pull("broker-a", 0), time.Minute, func(_ *remoting.Command, err error) { answered.Store(err == nil) })
		time.Sleep(time.Second)

		defer s.Cut(virtual.Between(s.behind.Load().Host, master.Host))()
		testrun.Within(t, 15*time.Second, "the master moves", func() bool { return s.masterOf("broker-a") != master })
		testrun.Within(t, time.Second, "the held pull is answered", answered.Load)
		w.want(ok, members("broker-a"), `["stays"]`)
		testrun.Within(t, 3*time.Second, "a send succeeds", func() bool { return w.call(send("broker-a", "after")).Code == ok })
		w.want(ok, pull("broker-a", 0), "after")
	})
}
