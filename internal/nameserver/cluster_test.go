// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package nameserver

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/testcluster/testenv"
	"github.com/goddard-mq/goddard/internal/testcluster/testport"
	"github.com/goddard-mq/goddard/internal/testcluster/testrun"
	"github.com/goddard-mq/goddard/internal/testcluster/virtual"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Two brokers with 2,000 topics register with three name servers. All name servers return the same routes, and a restarted one
// returns them again after each broker has registered once.
func TestSeveralNameServersWithManyTopics(t *testing.T) {
	t.Parallel()
	topics := make([]string, testrun.Size(300, 2000))
	for i := range topics {
		topics[i] = fmt.Sprintf("topic-%04d", i)
	}
	servers := make([]*running, 3)
	answers := make([][]string, 3)
	registerWith := func(s *running) {
		for _, name := range []string{"a", "b"} {
			s.dial().register(protocol.RegisterBrokerRequest{BrokerName: name}, 1, topics...)
		}
	}
	ask := func(s *running) []string {
		out := make([]string, len(topics))
		p := s.dial()
		for i, topic := range topics {
			out[i] = string(p.must(protocol.GetRouteInfoByTopic, nil, "topic", topic).Body)
		}
		return out
	}
	var done sync.WaitGroup
	for i := range servers {
		servers[i] = start(t, nil)
		done.Go(func() {
			registerWith(servers[i])
			answers[i] = ask(servers[i])
		})
	}
	done.Wait()
	for i := range topics {
		if answers[0][i] != answers[1][i] || answers[0][i] != answers[2][i] {
			t.Fatalf("%s: %s, %s, %s", topics[i], answers[0][i], answers[1][i], answers[2][i])
		}
	}
	servers[1].stop()
	fresh := start(t, nil)
	if got := fresh.dial().route(topics[0]); got != "17" {
		t.Errorf("route from a new name server: %q", got)
	}
	registerWith(fresh)
	for i, answer := range ask(fresh) {
		if answer != answers[0][i] {
			t.Fatalf("%s after the restart: %s, before: %s", topics[i], answer, answers[0][i])
		}
	}
	if got := servers[0].dial().route(topics[0]); got != "a 16/16 perm 6 0=a:0, b 16/16 perm 6 0=b:0" {
		t.Errorf("route from a name server that kept running: %q", got)
	}
}

// notifiedBroker is a broker that records the notifications of name servers.
type notifiedBroker struct {
	addr  string
	heard chan protocol.MinBrokerIDChange
}

func (e *notifiedBroker) ServeCommand(x *remoting.Exchange) {
	var c protocol.MinBrokerIDChange
	if x.Request.Code == protocol.NotifyMinBrokerIDChange && x.Request.IsOneway() && header.Decode(x.Request.Fields, &c) == nil {
		e.heard <- c
	}
}

func listen(t *testing.T) *notifiedBroker {
	t.Helper()
	l := testport.Listen(t)
	e := &notifiedBroker{addr: l.Addr().String(), heard: make(chan protocol.MinBrokerIDChange, 10)}
	s := remoting.NewServer(e, remoting.DefaultConfig())
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		if err := s.Serve(l); err != nil {
			t.Error(err)
		}
	}()
	t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), patience)
		defer cancel()
		_ = s.Shutdown(ctx)
		<-ended
	})
	return e
}

func (e *notifiedBroker) next(t *testing.T) protocol.MinBrokerIDChange {
	t.Helper()
	select {
	case c := <-e.heard:
		return c
	case <-time.After(patience):
		t.Fatal("no push")
		panic("unreachable")
	}
}

// The test runs in virtual time, because a busy machine can miss pushTimeout.
func TestNotificationOfSmallestID(t *testing.T) { virtual.Test(t, testNotificationOfSmallestID) }

func testNotificationOfSmallestID(t *testing.T) {
	s := startWith(t, Deps{Key: testenv.Key(t)}, func(c *Config) { c.Brokers.NotifyMinID = true; c.Routes.ActingMaster = true })
	slave, master := listen(t), listen(t)
	slaveConn, masterConn := s.dial(), s.dial()
	acting := new(true)
	slaveConn.register(protocol.RegisterBrokerRequest{BrokerID: 1, BrokerAddr: slave.addr, EnableActingMaster: acting}, 1, "T", "U")
	masterConn.register(protocol.RegisterBrokerRequest{BrokerAddr: master.addr, EnableActingMaster: acting}, 1, "T", "U")
	if c := slave.next(t); *c.MinBrokerID != 0 || c.MinBrokerAddr != master.addr || c.HABrokerAddr != master.addr+"/ha" || c.OfflineBrokerAddr != "" {
		t.Errorf("a master came: %+v", c)
	}
	masterConn.close()
	if c := slave.next(t); *c.MinBrokerID != 1 || c.MinBrokerAddr != slave.addr || c.OfflineBrokerAddr != master.addr || c.HABrokerAddr != "" {
		t.Errorf("the master went: %+v", c)
	}
	if got, want := s.dial().route("T"), "a 16/16 perm 4 0="+slave.addr; got != want {
		t.Errorf("route %q, want %q", got, want)
	}
	if len(master.heard) != 0 {
		t.Error("the master was notified of its own registration")
	}
}

func TestMemberGroupAndClusterInfo(t *testing.T) {
	t.Parallel()
	s := start(t, nil)
	p := s.dial()
	p.register(protocol.RegisterBrokerRequest{ZoneName: "z"}, 1, "T", "U")
	p.register(protocol.RegisterBrokerRequest{BrokerID: 1, ZoneName: "of the slave"}, 1)
	for _, row := range []struct {
		code   int32
		fields []string
		want   string
	}{
		{901, []string{"clusterName", "C", "brokerName", "a"}, `{"brokerMemberGroup":{"brokerAddrs":{0:"a:0",1:"a:1"},"brokerName":"a","cluster":"C"}}`},
		{901, []string{"clusterName", "D", "brokerName", "x"}, `{"brokerMemberGroup":{"brokerAddrs":{},"brokerName":"x","cluster":"D"}}`},
		{901, nil, `{"brokerMemberGroup":{"brokerAddrs":{}}}`},
		{106, nil, `{"brokerAddrTable":{"a":{"brokerAddrs":{0:"a:0",1:"a:1"},"brokerName":"a","cluster":"C","enableActingMaster":false,"zoneName":"z"}},"clusterAddrTable":{"C":["a"]}}`},
		{206, nil, `{"topicList":["T","U"]}`},
		{304, nil, `{"brokerAddr":"a:0","topicList":["C","a"]}`},
	} {
		if got := string(p.must(row.code, nil, row.fields...).Body); got != row.want {
			t.Errorf("%d %v: %s, want %s", row.code, row.fields, got, row.want)
		}
	}
}

func TestTopicsByRequest(t *testing.T) {
	t.Parallel()
	s := start(t, nil)
	p := s.dial()
	p.register(protocol.RegisterBrokerRequest{}, 1, "T", "U")
	p.must(217, []byte(`{"queueDatas":[{"brokerName":"a","perm":6,"readQueueNums":3,"writeQueueNums":2}]}`), "topic", "V")
	if got := p.route("V"); got != "a 3/2 perm 6 0=a:0" {
		t.Errorf("route %q", got)
	}
	p.must(216, nil, "topic", "V", "clusterName", "D")
	if got := p.route("V"); got == "17" {
		t.Error("deleted in a cluster that it is not in")
	}
	p.must(216, nil, "topic", "V", "clusterName", "C")
	if got := p.route("V"); got != "17" {
		t.Errorf("route %q after it was deleted", got)
	}
	if answer := p.must(205, nil, "brokerName", "a"); answer.Fields.Text("wipeTopicCount") != "2" {
		t.Errorf("%v", answer.Fields)
	}
	if got := p.route("T"); got != "a 16/16 perm 4 0=a:0" {
		t.Errorf("route %q after the wipe", got)
	}
	if answer := p.must(327, nil, "brokerName", "a"); answer.Fields.Text("addTopicCount") != "2" {
		t.Errorf("%v", answer.Fields)
	}
}
