// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package admin_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/client"
	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/clusteradmin"
	"github.com/goddard-mq/goddard/internal/admin/groupadmin"
	"github.com/goddard-mq/goddard/internal/admin/topicadmin"
	"github.com/goddard-mq/goddard/internal/testcluster"
	"github.com/goddard-mq/goddard/internal/testcluster/testrun"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// traffic is a producer that sends all the time, and a group that consumes.
type traffic struct {
	stop func() (sent int)

	mu       sync.Mutex
	consumed map[string]bool
}

func (tr *traffic) count() int {
	tr.mu.Lock()
	defer tr.mu.Unlock()
	return len(tr.consumed)
}

func (f *field) traffic(group, topic string) *traffic {
	f.Helper()
	tr := &traffic{consumed: map[string]bool{}}
	servers, refresh := client.NameServers(f.cluster.NameServerText()), client.RouteRefresh(50*time.Millisecond)
	c, err := client.NewConsumer(group, servers, refresh, client.RebalanceInterval(50*time.Millisecond), client.CommitInterval(20*time.Millisecond),
		client.Subscribe(topic, client.Filter{}, func(_ context.Context, m *client.Received) error {
			tr.mu.Lock()
			defer tr.mu.Unlock()
			tr.consumed[string(m.Body)] = true
			return nil
		}))
	if err == nil {
		err = c.Start(f.Context())
	}
	if err != nil {
		f.Fatal(err)
	}
	f.Cleanup(func() { _ = c.Close() })
	p, err := client.NewProducer(servers, refresh)
	if err != nil {
		f.Fatal(err)
	}
	f.Cleanup(func() { _ = p.Close() })
	end, ended, sent := make(chan struct{}), make(chan struct{}), 0
	go func() {
		defer close(ended)
		for {
			select {
			case <-end:
				return
			case <-time.After(time.Millisecond):
			}
			if _, err := p.Send(f.Context(), &client.Message{Topic: topic, Body: fmt.Append(nil, sent)}); err == nil {
				sent++
			}
		}
	}()
	tr.stop = sync.OnceValue(func() int { close(end); <-ended; return sent })
	f.Cleanup(func() { tr.stop() })
	return tr
}

// A topic gets queues at a second broker, loses most of them again, a broker is drained, and both are restarted, while messages are
// sent. Each is consumed.
func TestClusterChangesLoseNothing(t *testing.T) {
	t.Parallel()
	f := newField(t, testcluster.Config{Brokers: 2}, "T", 2, "Idle")
	ctx, quiet := t.Context(), 500*time.Millisecond
	plan, err := groupadmin.PlanReset(ctx, f.Conn, admin.Target{}, "Idle", "T", nil, groupadmin.Position{})
	if err == nil {
		_, err = groupadmin.SetOffsets(ctx, f.Conn, plan)
	}
	if err != nil {
		t.Fatal(err)
	}
	tr := f.traffic("G", "T")
	testrun.Eventually(f, "messages are consumed", func() bool { return tr.count() > 0 })

	changes, _, err := clusteradmin.PlanExpand(ctx, f.Conn, admin.Target{}, "T", 4)
	if err != nil || len(changes) != 2 || changes[0].From != 2 || changes[1].From != 0 {
		t.Fatalf("%+v, %v", changes, err)
	}
	if _, err := clusteradmin.Expand(ctx, f.Conn, "T", changes); err != nil {
		t.Fatal(err)
	}
	last := protocol.MessageQueue{Topic: "T", BrokerName: "broker-b", QueueID: 3}
	testrun.Eventually(f, "the last new queue has messages", func() bool {
		stats, err := topicadmin.TopicStats(ctx, f.Conn, admin.Target{}, "T")
		return err == nil && stats[last].MaxOffset > 0
	})
	progress, err := groupadmin.Progress(ctx, f.Conn, admin.Target{}, "Idle")
	if _, ok := progress[last]; err != nil || !ok || progress[last].ConsumerOffset != 0 {
		t.Errorf("a group without members has %+v in the new queue, %v; want its first offset", progress[last], err)
	}
	if _, _, err := clusteradmin.PlanExpand(ctx, f.Conn, admin.Target{}, "T", 4); err == nil {
		t.Error("expanded to the same number again")
	}
	if _, _, err := clusteradmin.PlanExpand(ctx, f.Conn, admin.Target{}, "T", protocol.MaxQueues+1); err == nil {
		t.Error("planned more queues than a broker accepts")
	}

	if changes, _, err = clusteradmin.PlanShrink(ctx, f.Conn, admin.Target{}, "T", 1); err != nil {
		t.Fatal(err)
	}
	if err := clusteradmin.StopWrites(ctx, f.Conn, "T", changes); err != nil {
		t.Fatal(err)
	}
	notYet := (*clusteradmin.NotEmptyError)(nil)
	if err := clusteradmin.RemoveQueues(ctx, f.Conn, "T", changes, quiet); !errors.As(err, &notYet) || notYet.Unread["Idle"] == 0 || !strings.Contains(err.Error(), "group Idle has") {
		t.Fatalf("%v, want that a group has not consumed the queues", err)
	}
	if _, err := groupadmin.DeleteGroup(ctx, f.Conn, admin.Target{}, "Idle", true); err != nil {
		t.Fatal(err)
	}
	testrun.Eventually(f, "the queues are removed", func() bool {
		err := clusteradmin.RemoveQueues(ctx, f.Conn, "T", changes, quiet)
		if err != nil && !errors.As(err, &notYet) {
			t.Fatal(err)
		}
		return err == nil
	})
	if stats, err := topicadmin.TopicStats(ctx, f.Conn, admin.Target{}, "T"); err != nil || len(stats) != 2 {
		t.Errorf("%d queues, %v; want one at each broker", len(stats), err)
	}

	b := admin.Broker{Cluster: "DefaultCluster", Name: "broker-b", Addr: f.cluster.Brokers[1].Addr}
	if err := clusteradmin.SetBrokerWritable(ctx, f.Conn, b, false); err != nil {
		t.Fatal(err)
	}
	stored, since := int64(-1), time.Now()
	testrun.Eventually(f, "the broker is drained", func() bool {
		r, err := clusteradmin.ReadRemaining(ctx, f.Conn, b)
		if err != nil {
			t.Fatal(err)
		}
		if r.Stored != stored {
			stored, since = r.Stored, time.Now()
		}
		return r.Empty() && time.Since(since) > quiet
	})
	f.cluster.Brokers[1].Stop()
	before := tr.count()
	testrun.Eventually(f, "messages are consumed without the broker", func() bool { return tr.count() > before })

	// An upgrade restarts one broker after the other.
	f.cluster.Brokers[1].Start()
	if err := clusteradmin.SetBrokerWritable(ctx, f.Conn, b, true); err != nil {
		t.Fatal(err)
	}
	f.cluster.Brokers[0].Stop()
	f.cluster.Brokers[0].Start()

	sent := tr.stop()
	testrun.Eventually(f, "every message is consumed", func() bool { return tr.count() >= sent })
}

// shrinking stops the writes to all queues of topic T but one.
func (f *field) shrinking() []topicadmin.QueueChange {
	f.Helper()
	changes, _, err := clusteradmin.PlanShrink(f.Context(), f.Conn, admin.Target{}, "T", 1)
	if err == nil {
		err = clusteradmin.StopWrites(f.Context(), f.Conn, "T", changes)
	}
	if err != nil {
		f.Fatal(err)
	}
	return changes
}

// A second broker gets a topic, and has neither the group nor its offsets.
func TestShrinkWaitsForGroupWithoutOffsetsAtTheBroker(t *testing.T) {
	t.Parallel()
	f := newField(t, testcluster.Config{Brokers: 2}, "T", 2, "G")
	skipAll := func() {
		plan, err := groupadmin.PlanReset(t.Context(), f.Conn, admin.Target{}, "G", "T", nil, groupadmin.Position{Latest: true})
		if err == nil {
			_, err = groupadmin.SetOffsets(t.Context(), f.Conn, plan)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	skipAll()
	if _, err := topicadmin.SetTopic(t.Context(), f.Conn, admin.Target{Broker: "broker-b"}, protocol.NewTopicConfig("T")); err != nil {
		t.Fatal(err)
	}
	f.send("T", groupadmin.QueueRef{Broker: "broker-b", ID: 1}, "a", "b")
	changes := f.shrinking()
	err := clusteradmin.RemoveQueues(t.Context(), f.Conn, "T", changes, 0)
	if notYet, ok := errors.AsType[*clusteradmin.NotEmptyError](err); !ok || notYet.Unread["G"] != 2 {
		t.Fatalf("%v, want that the group has 2 messages to consume", err)
	}
	skipAll()
	if err := clusteradmin.RemoveQueues(t.Context(), f.Conn, "T", changes, 0); err != nil {
		t.Errorf("after the group has skipped them: %v", err)
	}
}

// Somebody changes the topic while the removal of its queues waits.
func TestShrinkKeepsOtherChanges(t *testing.T) {
	t.Parallel()
	f := newField(t, testcluster.Config{}, "T", 2)
	changes := f.shrinking()
	shrinkAfter := func(read, write, perm int32) (*protocol.TopicConfig, error) {
		c := protocol.NewTopicConfig("T")
		c.ReadQueueNums, c.WriteQueueNums, c.Perm = read, write, perm
		if _, err := topicadmin.SetTopic(t.Context(), f.Conn, admin.Target{}, c); err != nil {
			t.Fatal(err)
		}
		failure := clusteradmin.RemoveQueues(t.Context(), f.Conn, "T", changes, 0)
		configs, err := topicadmin.TopicConfigs(t.Context(), f.Conn, admin.Target{}, "T")
		if err != nil {
			t.Fatal(err)
		}
		return configs["broker-a"], failure
	}
	if c, err := shrinkAfter(8, 8, protocol.PermReadWrite); err == nil || !strings.Contains(err.Error(), "changed meanwhile") || c.WriteQueueNums != 8 {
		t.Errorf("after the topic got 8 queues: %d queues, %v", c.WriteQueueNums, err)
	}
	if c, err := shrinkAfter(2, 1, protocol.PermRead); err != nil || c.ReadQueueNums != 1 || c.Perm != protocol.PermRead {
		t.Errorf("after the topic was made read-only: %d queues, permission %d, %v", c.ReadQueueNums, c.Perm, err)
	}
}

// A group has joined, but has not committed yet.
func TestShrinkWaitsForNewGroup(t *testing.T) {
	t.Parallel()
	for model, want := range map[protocol.MessageModel]int64{protocol.Clustering: 2, protocol.Broadcasting: 0} {
		f := newField(t, testcluster.Config{}, "T", 2, "G")
		f.send("T", groupadmin.QueueRef{Broker: "broker-a", ID: 1}, "a", "b")
		member := remoting.NewClient(nil, nil, remoting.DefaultConfig())
		t.Cleanup(func() { _ = member.Close() })
		heartbeat := fmt.Appendf(nil, `{"clientID":"c","consumerDataSet":[{"groupName":"G","consumeType":"CONSUME_PASSIVELY","messageModel":%q,`+
			`"consumeFromWhere":"CONSUME_FROM_FIRST_OFFSET","subscriptionDataSet":[{"topic":"T","subString":"*","expressionType":"TAG"}]}]}`, model)
		if resp, err := member.Call(t.Context(), f.cluster.Brokers[0].Addr, &remoting.Command{Code: protocol.HeartBeat, Body: heartbeat}); err != nil || resp.Code != protocol.Success {
			t.Fatal(resp, err)
		}
		err := clusteradmin.RemoveQueues(t.Context(), f.Conn, "T", f.shrinking(), 0)
		if notYet, ok := errors.AsType[*clusteradmin.NotEmptyError](err); want == 0 && err != nil || want > 0 && (!ok || notYet.Unread["G"] != want) {
			t.Errorf("%s: %v, want to wait for %d messages", model, err, want)
		}
	}
}

// The removal of queues is interrupted and undone. A group that has no offset in them still gets their messages.
func TestExpandAfterInterruptedShrink(t *testing.T) {
	t.Parallel()
	f := newField(t, testcluster.Config{}, "T", 2, "G")
	f.send("T", groupadmin.QueueRef{Broker: "broker-a", ID: 1}, "a", "b")
	plan, err := groupadmin.PlanReset(t.Context(), f.Conn, admin.Target{}, "G", "T", &groupadmin.QueueRef{Broker: "broker-a", ID: 0}, groupadmin.Position{})
	if err == nil {
		_, err = groupadmin.SetOffsets(t.Context(), f.Conn, plan)
	}
	if err != nil {
		t.Fatal(err)
	}
	f.shrinking()
	changes, _, err := clusteradmin.PlanExpand(t.Context(), f.Conn, admin.Target{}, "T", 2)
	if err == nil {
		_, err = clusteradmin.Expand(t.Context(), f.Conn, "T", changes)
	}
	if err != nil {
		t.Fatal(err)
	}
	progress, err := groupadmin.Progress(t.Context(), f.Conn, admin.Target{}, "G")
	if p := progress[protocol.MessageQueue{Topic: "T", BrokerName: "broker-a", QueueID: 1}]; err != nil || p.BrokerOffset-p.ConsumerOffset != 2 {
		t.Errorf("%+v, %v; want 2 messages to consume", p, err)
	}
}

// A second broker gets the topic and messages after the plan was made, as it does by auto-creation.
func TestExpandKeepsMessagesThatThePlanDidNotKnow(t *testing.T) {
	t.Parallel()
	f := newField(t, testcluster.Config{Brokers: 2}, "T", 2, "G")
	ctx := t.Context()
	plan, err := groupadmin.PlanReset(ctx, f.Conn, admin.Target{}, "G", "T", nil, groupadmin.Position{})
	if err == nil {
		_, err = groupadmin.SetOffsets(ctx, f.Conn, plan)
	}
	if err != nil {
		t.Fatal(err)
	}
	changes, _, err := clusteradmin.PlanExpand(ctx, f.Conn, admin.Target{}, "T", 2)
	if err != nil {
		t.Fatal(err)
	}

	created := protocol.NewTopicConfig("T")
	created.ReadQueueNums, created.WriteQueueNums = 4, 4
	if _, err := topicadmin.SetTopic(ctx, f.Conn, admin.Target{Broker: "broker-b"}, created); err != nil {
		t.Fatal(err)
	}
	f.send("T", groupadmin.QueueRef{Broker: "broker-b", ID: 0}, "a", "b")
	f.send("T", groupadmin.QueueRef{Broker: "broker-b", ID: 3}, "c")
	if _, err := clusteradmin.Expand(ctx, f.Conn, "T", changes); err != nil {
		t.Fatal(err)
	}

	progress, err := groupadmin.Progress(ctx, f.Conn, admin.Target{}, "G")
	if err != nil {
		t.Fatal(err)
	}
	for queue, want := range map[int32]int64{0: 2, 3: 1} {
		p := progress[protocol.MessageQueue{Topic: "T", BrokerName: "broker-b", QueueID: queue}]
		if lag := p.BrokerOffset - p.ConsumerOffset; lag != want {
			t.Errorf("queue %d has %d messages to consume, want %d", queue, lag, want)
		}
	}
}

// The broker accepts the first step, and refuses the last one, because it would move keys.
func TestExpandSaysThatItIsUnfinished(t *testing.T) {
	t.Parallel()
	f := newField(t, testcluster.Config{}, "T", 2)
	ordered := protocol.NewTopicConfig("T")
	ordered.ReadQueueNums, ordered.WriteQueueNums, ordered.Order = 2, 2, true
	if _, err := topicadmin.SetTopic(t.Context(), f.Conn, admin.Target{}, ordered); err != nil {
		t.Fatal(err)
	}
	changes, _, err := clusteradmin.PlanExpand(t.Context(), f.Conn, admin.Target{}, "T", 3)
	if err != nil {
		t.Fatal(err)
	}
	f.send("T", groupadmin.QueueRef{Broker: "broker-a"}, "a")
	_, err = clusteradmin.Expand(t.Context(), f.Conn, "T", changes)
	if err == nil || !strings.Contains(err.Error(), "the growth is unfinished, so repeat") {
		t.Errorf("got %v, want an unfinished growth", err)
	}
}
