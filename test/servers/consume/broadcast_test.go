// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package consume_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/admin/clusteradmin"
	"github.com/goddard-mq/goddard/internal/testcluster"
	"github.com/goddard-mq/goddard/internal/testcluster/testport"
	"github.com/goddard-mq/goddard/internal/testcluster/virtual"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// site is a broker whose group G has deliver.to=all. Its clients send no heartbeats.
type site struct {
	*testing.T
	server *testcluster.Server
	conns  *remoting.Client
}

// startSites returns two brokers. Only the first has the group, and the topics A and B.
func startSites(t *testing.T) (first, further site) {
	c := testcluster.Start(t, testcluster.Config{Brokers: 2})
	conns := remoting.NewClient(nil, testport.Dialer(t), remoting.DefaultConfig())
	t.Cleanup(func() { _ = conns.Close() })
	first = site{t, c.Brokers[0], conns}
	first.setQueues("A", 1)
	first.setQueues("B", 1)
	first.deliverTo("all")
	return first, site{t, c.Brokers[1], conns}
}

// call sends a request, and lets some time pass.
func (s site) call(req *remoting.Command) *remoting.Command {
	s.Helper()
	resp, err := s.conns.Call(s.Context(), s.server.Addr, req)
	if err != nil || (resp.Code != protocol.Success && resp.Code != protocol.PollingTimeout) {
		s.Fatalf("%s: %+v, %v", protocol.CodeName(req.Code), resp, err)
	}
	time.Sleep(20 * time.Millisecond)
	return resp
}

func (s site) deliverTo(value string) {
	body := fmt.Appendf(nil, `{"groupName":"G","attributes":{"+deliver.to":%q,"+member.expiry":"2m"}}`, value)
	s.call(&remoting.Command{Code: protocol.UpdateAndCreateSubscriptionGroup, Body: body})
}

func (s site) setQueues(topic string, n int32) {
	h := &protocol.CreateTopicHeader{Topic: topic, ReadQueueNums: n, WriteQueueNums: n, Perm: protocol.PermReadWrite}
	s.call(&remoting.Command{Code: protocol.UpdateAndCreateTopic, Header: header.Of(h)})
}

// send stores a message in the last queue of a topic. Its tag is its body.
func (s site) send(topic, body string) {
	s.call(&remoting.Command{Code: protocol.SendMessageV2, Body: []byte(body), Header: &protocol.SendRequest{
		ProducerGroup: []byte("senders"),
		Topic:         []byte(topic),
		DefaultTopic:  []byte(protocol.TopicDefault),
		QueueID:       s.server.Probe().Topics.Get(topic).WriteQueueNums - 1,
		Properties:    message.AppendProperty(nil, message.PropTags, body),
	}})
}

// gets checks the sorted bodies that a client pops from "TOPIC" or "TOPIC:TAG". They stay invisible for 5 s, and the
// client acknowledges all but "fails".
func (s site) gets(client, subscription, want string) {
	s.Helper()
	topic, tag, _ := strings.Cut(subscription, ":")
	resp := s.call(&remoting.Command{Code: protocol.PopMessage, Header: header.Of(&protocol.PopHeader{
		ConsumerGroup: "G",
		Topic:         topic,
		QueueID:       protocol.AnyQueue,
		MaxMessages:   32,
		InvisibleTime: 5000,
		InitMode:      protocol.PopFromMax,
		Exp:           tag,
		MemberID:      client,
	})})
	var got []string
	for rest := resp.Body; len(rest) > 0; {
		var r message.Record
		n, err := message.DecodeRecord(rest, &r, false)
		if err != nil {
			s.Fatal(err)
		}
		rest = rest[n:]
		got = append(got, string(r.Body))
		if string(r.Body) != "fails" {
			s.ack(resp, &r)
		}
	}
	slices.Sort(got)
	if strings.Join(got, " ") != want {
		s.Errorf("%s gets %q from %s, want %q", client, got, subscription, want)
	}
}

func (s site) ack(pop *remoting.Command, r *message.Record) {
	req := &remoting.Command{Code: protocol.AckMessage}
	req.Fields.Add("consumerGroup", "G")
	req.Fields.Add("topic", string(r.Topic))
	req.Fields.Add("queueId", fmt.Sprint(r.QueueID))
	req.Fields.Add("offset", fmt.Sprint(r.QueueOffset))
	req.Fields.Add("extraInfo", fmt.Sprintf("%d %s 5000 %s 0 %s %d %[1]d",
		r.QueueOffset, pop.Fields.Text("popTime"), pop.Fields.Text("reviveQid"), s.server.Name, r.QueueID))
	s.call(req)
}

func (s site) hasLag(want int64) {
	s.Helper()
	view := s.server.Probe().View
	var got int64
	for _, topic := range view.TopicsOf("G", true) {
		_, lag := view.Totals("G", topic)
		got += lag
	}
	if got != want {
		s.Errorf("lag %d, want %d", got, want)
	}
}

// depart lets so much time pass that all clients count as gone.
func depart() { time.Sleep(15 * time.Second) }

func TestConsumersOfOneHostKeepTheirProgress(t *testing.T) {
	for _, second := range []string{"B:y", "A:y"} {
		virtual.Run(t, second, func(t *testing.T) {
			s, _ := startSites(t)
			s.gets("h@1", "A:x", "")
			s.gets("h@2", second, "")
			s.gets("h@1", "A:x", "")
			s.send("A", "x")
			s.gets("h@2", second, "")
			s.send(second[:1], "y")
			s.server.Stop()
			s.server.Start()
			depart()
			s.gets("h@3", "A:x", "x")
			s.gets("h@4", second, "y")
			if present, departed := s.server.Probe().Broadcasts.Members("G"); len(present) != 2 || len(departed) != 0 {
				t.Errorf("present: %q, departed: %q", present, departed)
			}
		})
	}
}

func TestTopicsAreDistributedInAnotherWay(t *testing.T) {
	for name, ofB := range map[string][2]string{"split": {"h@1", "h@4"}, "merged": {"h@2", "h@3"}} {
		virtual.Run(t, name, func(t *testing.T) {
			s, _ := startSites(t)
			s.gets("h@1", "A", "")
			s.gets(ofB[0], "B", "")
			s.send("B", "done")
			s.send("B", "fails")
			s.gets(ofB[0], "B", "done fails")
			s.gets("h@1", "A", "")
			s.send("A", "a")
			s.send("B", "b")
			time.Sleep(time.Minute)
			s.gets("other@1", "B", "")
			s.gets("h@3", "A", "a")
			s.gets(ofB[1], "B", "b fails")
		})
	}
}

func TestMembersGetNewQueuesFromTheBeginning(t *testing.T) {
	for _, where := range []string{"same broker", "further broker"} {
		virtual.Run(t, where, func(t *testing.T) {
			s, further := startSites(t)
			s.gets("down@1", "A", "")
			depart()
			s.gets("late@1", "A", "")
			if where == "further broker" {
				s = further
			}
			s.setQueues("A", 2)
			s.send("A", "m")
			time.Sleep(5 * time.Second)
			s.hasLag(1)
			s.gets("new@1", "A", "")
			s.gets("late@1", "A", "m")
			s.hasLag(0)
			s.gets("down@2", "A", "m")
		})
	}
}

func TestSharingGroupPopsAFurtherBrokerFromTheBeginning(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		s, further := startSites(t)
		s.deliverTo("one")
		s.gets("h@1", "A", "")
		further.setQueues("A", 1)
		further.send("A", "1")
		further.send("A", "2")
		further.hasLag(2)
		further.gets("h@1", "A", "1 2")
	})
}

func TestSecondConsumerComesBeforeTheEnrolledOne(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		s, further := startSites(t)
		s.gets("h@1", "A", "")
		further.setQueues("A", 1)
		further.send("A", "m")
		further.gets("h@2", "A", "m")
		further.gets("h@1", "A", "m")
	})
}

func TestMemberMissesNothingWhileItsBrokerIsDown(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		s, further := startSites(t)
		further.deliverTo("all")
		s.gets("h@1", "A", "")
		s.server.Stop()
		further.setQueues("A", 1)
		further.send("A", "m")
		further.gets("h@1", "A", "m")
	})
}

func TestDepartedMemberReadsARecreatedTopicAlsoAfterItsExpiry(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		s, _ := startSites(t)
		s.gets("h@1", "A", "")
		depart()
		s.call(&remoting.Command{Code: protocol.DeleteTopicInBroker, Header: header.Of(&protocol.TopicHeader{Topic: "A"})})
		s.setQueues("A", 1)
		s.send("A", "m")
		s.gets("h@2", "A", "m")
		s.send("A", "missed")
		time.Sleep(3 * time.Minute)
		s.gets("h@3", "A", "missed")
	})
}

// holds checks how many messages of the topic A retention keeps for the group, and a drain waits for.
func (s site) holds(want int64) {
	s.Helper()
	p := s.server.Probe()
	unread, awaited := p.View.Readers.Unread(p.Topics.Get("A"))["G"].Messages(), p.Broadcasts.UnreadOfDeparted()
	if unread != want || awaited != want {
		s.Errorf("retention keeps %d messages and a drain waits for %d, want %d", unread, awaited, want)
	}
}

func TestExpiryEndsTheHoldButKeepsThePlace(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		s, _ := startSites(t)
		s.gets("h@1", "A", "")
		s.send("A", "a")
		depart()
		s.holds(1)
		time.Sleep(3 * time.Minute)
		s.holds(0)
		s.setQueues("A", 2)
		s.send("A", "b")
		s.server.Stop()
		s.server.Start()
		depart()
		s.holds(0)

		s.gets("h@2", "A", "a b")
		s.send("A", "c")
		depart()
		s.holds(1)
	})
}

func TestShrinkWaitsForADepartedMember(t *testing.T) {
	run(t, func(r *release) {
		r.define("caches", "deliver.to=all")
		r.ask(protocol.UpdateAndCreateTopic, fields{"topic": orders, "readQueueNums": 2, "writeQueueNums": 2, "perm": 6})
		pop := func(m *member) string { return m.pop(0, fields{"memberId": m.id}) }
		r.is(pop(r.member("caches", "away@1")), "")
		time.Sleep(time.Second)
		r.ask(protocol.SendMessageV2, fields{"a": "p", "b": orders, "c": "TBW102", "d": 4, "e": 1, "f": 0, "g": 1, "h": 0}, 'm')
		depart()
		r.is(pop(r.member("caches", "new@1")), "")

		changes, _, err := clusteradmin.PlanShrink(r.Context(), r.admin, everywhere, orders, 1)
		r.must(err)
		r.must(clusteradmin.StopWrites(r.Context(), r.admin, orders, changes))
		r.refused(clusteradmin.RemoveQueues(r.Context(), r.admin, orders, changes, 0), "departed members of group caches")

		r.ask(protocol.DeleteDepartedOffsets, fields{"group": "caches", "topic": orders})
		r.is(pop(r.member("caches", "new@1")), "")
		r.must(clusteradmin.RemoveQueues(r.Context(), r.admin, orders, changes, 0))
	})
}

func TestResetAndSwitchBackIncludeDepartedMembers(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		s, _ := startSites(t)
		service := s.server.Probe().Broadcasts
		s.send("A", "old")
		s.gets("gone@1", "A", "")
		depart()
		s.gets("h@1", "A", "")
		if service.Reset("G", "B", map[int32]int64{0: 0}) == nil {
			t.Error("a reset without readers succeeds")
		}
		if err := service.Reset("G", "A", map[int32]int64{0: 0}); err != nil {
			t.Fatal(err)
		}
		s.gets("h@1", "A", "old")
		s.hasLag(0)
		s.deliverTo("one")
		time.Sleep(3 * time.Second)
		s.hasLag(1)
		s.gets("h@1", "A", "old")
		s.gets("gone@2", "A", "")
	})
}
