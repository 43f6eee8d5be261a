// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package proxy_test

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/findings"
	"github.com/goddard-mq/goddard/internal/admin/groupadmin"
	"github.com/goddard-mq/goddard/internal/broker"
	"github.com/goddard-mq/goddard/internal/testcluster/testport"
	"github.com/goddard-mq/goddard/internal/testcluster/virtual"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

func withGroupChecks(c *broker.Config) {
	c.Groups.Check.Every = 10 * time.Second
	c.Groups.Check.Unconsumed = 30 * time.Second
	c.Groups.Check.Stuck = 30 * time.Second
}

// watched is a member of the group G that reads the topic T. It notes the alarms about its group.
type watched struct {
	*client
	admin  *admin.Conn
	others []*client // are further connections of the same client
	alarms []string  // are the kinds
}

func (r *rig) watch() *watched {
	a, err := admin.New(admin.Config{NameServers: []string{r.cluster.NameServerText()}, Timeout: patience, Dial: testport.Dialer(r.t)})
	must(r.t, err)
	r.t.Cleanup(func() { _ = a.Close() })
	w := &watched{client: r.connect(), admin: a}
	ctx, cancel := context.WithCancel(context.WithoutCancel(w.ctx)) // It lives longer than other clients.
	r.t.Cleanup(cancel)
	w.ctx = ctx
	w.settings(consumerOf("G", "T"))
	return w
}

// pass lets time pass, in which the member sends heartbeats.
func (w *watched) pass(d time.Duration) {
	const step = 5 * time.Second
	for range d / step {
		time.Sleep(step)
		for _, c := range append(w.others, w.client) {
			expect(w.t, pb.Code_OK, answered(c.Heartbeat(c.ctx, &pb.HeartbeatRequest{Group: named("G"), ClientType: pb.ClientType_PUSH_CONSUMER})))
		}
		checks, err := groupadmin.CheckGroups(w.ctx, w.admin, admin.Target{}, "G")
		must(w.t, err)
		for _, c := range checks {
			for _, f := range slices.Concat(c.Faults, c.Unattended) {
				w.alarms = append(w.alarms, f.Kind)
			}
		}
	}
}

// want checks the kinds of the alarms since its last call.
func (w *watched) want(situation string, kinds ...string) {
	w.t.Helper()
	slices.Sort(w.alarms)
	if got := slices.Compact(w.alarms); !slices.Equal(got, kinds) {
		w.t.Errorf("%s: alarms %q, want %q", situation, got, kinds)
	}
	w.alarms = nil
}

// takeAt takes n messages of one broker, which stay invisible for longer than the test.
func (w *watched) takeAt(name string, n int) []*pb.Message {
	req := receiveOf("T", time.Hour)
	req.MessageQueue.Broker.Name = name
	req.BatchSize = int32(n)
	req.AutoRenew = true // A simple consumer would also get those of other brokers.
	return w.take(n, req)
}

func (w *watched) finish(m *pb.Message) { expect(w.t, pb.Code_OK, w.ack("T", handleOf(m))) }

// jobQueue returns a worker for a topic that has some jobs at broker-a and at broker-b. broker-c has none.
func jobQueue(t *testing.T, jobs int) (*rig, *watched) {
	r := start(t, options{brokers: 3, broker: withGroupChecks})
	r.topic("T", 1, "")
	w := r.watch()
	w.begin("T")
	for range jobs {
		r.sendAt(r.brokers[0], "job")
		r.sendAt(r.brokers[1], "job")
	}
	return r, w
}

func TestWorkerThatHasAllJobsRaisesNoAlarmUntilItHangs(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		_, w := jobQueue(t, 7)
		first := w.takeAt("broker-a", 7)
		w.takeAt("broker-b", 7)
		for _, m := range first {
			w.pass(time.Minute)
			w.finish(m)
		}
		w.pass(4 * time.Minute)
		w.want("it finishes the jobs of one broker")
		w.pass(2 * time.Minute)
		w.want("it hangs", protocol.UnattendedInFlight)
	})
}

func TestWorkerWithLongJobsRaisesNoAlarmUntilItStops(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		_, w := jobQueue(t, 5)
		for _, name := range []string{"broker-a", "broker-b", "broker-a"} {
			job := w.takeAt(name, 1)[0]
			w.pass(2 * time.Minute)
			w.finish(job)
		}
		w.want("it takes one job at a time")
		w.pass(90 * time.Second)
		w.want("it has no job and takes none", protocol.FaultUnconsumedQueue)
	})
}

func TestWorkerWithALongRetryRaisesNoAlarm(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		r, w := jobQueue(t, 0)
		r.sendAt(r.brokers[0], "fails")
		expect(t, pb.Code_OK, w.change("T", handleOf(w.takeAt("broker-a", 1)[0]), time.Second))
		w.takeAt("broker-a", 1)
		r.sendAt(r.brokers[1], "waits")
		w.pass(3 * time.Minute)
		w.want("it works on a retry")
	})
}

// A broker that has a blocking message looks at it again for each request of a tool.
func TestBlockingMessageOfAnotherGroupHidesNoWork(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		r, w := jobQueue(t, 0)
		r.group("blocked", func(g *protocol.SubscriptionGroupConfig) { g.ConsumeMessageOrderly = true })
		req := receiveOf("T", 10*time.Second)
		req.Group = named("blocked")
		expect(t, pb.Code_MESSAGE_NOT_FOUND, w.receive(req))
		r.sendAt(r.brokers[0], "long")
		w.takeAt("broker-a", 1)
		w.take(1, req)
		w.pass(15 * time.Second)
		req.InvisibleDuration.Seconds = 3600
		w.take(1, req) // A message that has failed before blocks its queue.
		w.pass(2 * time.Minute)
		r.sendAt(r.brokers[1], "waits")
		w.pass(2 * time.Minute)
		w.want("it works on a long job")
		checks, err := groupadmin.CheckGroups(w.ctx, w.admin, admin.Target{}, "blocked")
		must(t, err)
		blocks := func(f protocol.GroupFault) bool { return f.Kind == protocol.FaultBlockingMessage }
		if f := checks["broker-a"].Faults; !slices.ContainsFunc(f, blocks) {
			t.Errorf("the other group has the faults %+v, want a blocking message", f)
		}
		w.pass(2 * time.Minute)
		w.want("it hangs", protocol.UnattendedInFlight)
	})
}

func TestNoProgressCountsTheNewMessagesOfOtherBrokers(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		r, w := jobQueue(t, 0)
		w.pass(6 * time.Minute)
		r.sendAt(r.brokers[0], "long")
		w.takeAt("broker-a", 1)
		w.pass(4 * time.Minute)
		r.sendAt(r.brokers[1], "second")
		r.sendAt(r.brokers[1], "third")
		w.pass(30 * time.Second)
		w.want("no job has waited for long")
		w.pass(time.Minute)
		checks, err := groupadmin.CheckGroups(w.ctx, w.admin, admin.Target{}, "G")
		must(t, err)
		got := findings.Unattended(checks, protocol.UnattendedInFlight)
		if len(got) != 1 || got[0].Waiting != 3 || time.Since(time.UnixMilli(got[0].Since)).Truncate(time.Minute) != 5*time.Minute {
			t.Errorf("got %+v, want 3 messages, and no progress for 5 minutes", got)
		}
	})
}

func TestQuickConsumerThatLeavesOutABrokerIsFound(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		_, w := jobQueue(t, 20)
		for range 20 {
			job := w.takeAt("broker-a", 1)[0]
			w.pass(5 * time.Second)
			w.finish(job)
		}
		w.want("it never reads broker-b", protocol.FaultUnconsumedQueue)
	})
}

func TestClientAtSeveralServersSharesNoID(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		r, w := jobQueue(t, 0)
		second := r.another().connect()
		second.ctx = w.ctx
		second.settings(consumerOf("G", "T"))
		w.others = append(w.others, second)
		w.pass(2 * time.Minute)
		if ids := r.members(r.brokers[0]); !slices.Equal(ids, []string{w.id, w.id}) {
			t.Errorf("the servers report the members %q", ids)
		}
		w.want("one client calls two servers")
	})
}

func TestMessageGroupsInATopicWithoutATypeNeedAnOrderlyGroup(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		r := start(t, options{brokers: 1, broker: withGroupChecks})
		r.topic("T", 1, "")
		w := r.watch()
		w.begin("T")
		w.send(newMessage("T", "plain"))
		keyed := &protocol.SendRequest{
			ProducerGroup: []byte("P"), Topic: []byte("T"), DefaultTopic: []byte("T"), Properties: []byte("__SHARDINGKEY\x01key\x02"),
		}
		r.askAll(protocol.SendMessageV2, keyed, []byte("keyed"))
		w.consume("keyed", "plain")
		w.pass(30 * time.Second)
		w.want("no message has a message group")

		w.send(newMessage("T", "created", inGroup("4711")))
		w.consume("created")
		w.pass(protocol.RecentMinutes*time.Minute + 15*time.Second)
		w.want("a message has one", protocol.FaultNotOrderly)
		w.pass(30 * time.Second)
		w.want("that was long ago")

		w.send(newMessage("T", "paid", inGroup("4711")))
		w.consume("paid")
		w.pass(15 * time.Second)
		checks, err := groupadmin.CheckGroups(w.ctx, w.admin, admin.Target{}, "G")
		must(t, err)
		if f := checks["broker-a"].Faults; len(f) != 1 || !strings.Contains(f[0].Text, "goddard group update G --orderly --order-by key") {
			t.Fatalf("the faults name no remedy: %+v", f)
		}
		r.group("G", func(g *protocol.SubscriptionGroupConfig) {
			g.ConsumeMessageOrderly = true
			g.Attributes["+order.by"] = "key"
		})
		w.pass(time.Minute)
		w.send(newMessage("T", "shipped", inGroup("4711")), newMessage("T", "delivered", inGroup("4711")))
		w.takeAt("broker-a", 1)
		expect(t, pb.Code_MESSAGE_NOT_FOUND, w.receive(receiveOf("T", time.Hour)))
		w.pass(10 * time.Second)
		w.alarms = nil
		w.pass(10 * time.Second)
		w.want("the group is orderly")
	})
}
