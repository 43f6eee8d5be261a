// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package admin_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/change"
	"github.com/goddard-mq/goddard/internal/admin/groupadmin"
	"github.com/goddard-mq/goddard/internal/admin/safety"
	"github.com/goddard-mq/goddard/internal/admin/topicadmin"
	"github.com/goddard-mq/goddard/internal/broker"
	"github.com/goddard-mq/goddard/internal/testcluster"
	"github.com/goddard-mq/goddard/internal/testcluster/testport"
	"github.com/goddard-mq/goddard/internal/testcluster/virtual"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// cluster has one broker, broker-a, which keeps messages for 72 hours. The topic T has four queues. Its queues 0 and 2
// have two messages each.
type cluster struct {
	*testing.T
	*testcluster.Cluster
	conn   *admin.Conn
	master admin.Broker
}

var whole admin.Target

func start(t *testing.T) *cluster { return startWith(t, nil) }

// allowingLoss lets a broker accept every change, as a Java broker does. Only the tool then warns of a loss.
func allowingLoss(c *broker.Config) { c.Loss.Refuse = false }

func startWith(t *testing.T, configure func(*broker.Config)) *cluster {
	c := &cluster{T: t, Cluster: testcluster.Start(t, testcluster.Config{Broker: configure})}
	var err error
	c.conn, err = admin.New(admin.Config{NameServers: []string{c.NameServerText()}, Dial: testport.Dialer(t)})
	c.must(err)
	t.Cleanup(func() { _ = c.conn.Close() })
	masters, err := c.conn.Masters(t.Context(), whole)
	c.must(err)
	c.master = masters[0]
	c.ask(&remoting.Command{Code: protocol.UpdateBrokerConfig, Body: []byte("fileReservedTime=72")})
	c.ask(topicadmin.TopicRequest(topic(4, 4)))
	for _, queue := range []int32{0, 0, 2, 2} {
		send := &protocol.SendRequest{ProducerGroup: []byte("P"), Topic: []byte("T"), DefaultTopic: []byte{}, QueueID: queue}
		c.ask(&remoting.Command{Code: protocol.SendMessageV2, Header: send, Body: []byte("body")})
	}
	time.Sleep(time.Second) // for the route
	return c
}

func (c *cluster) must(err error) {
	c.Helper()
	if err != nil {
		c.Fatal(err)
	}
}

func (c *cluster) ask(req *remoting.Command) {
	c.Helper()
	_, err := c.conn.Ask(c.Context(), c.master.Addr, req)
	c.must(err)
}

// commit stores an offset of the group G.
func (c *cluster) commit(queue int32, offset int64) {
	c.Helper()
	c.ask(groupadmin.GroupRequest(protocol.NewSubscriptionGroupConfig("G")))
	c.must(groupadmin.Commit(c.Context(), c.conn, c.master, "G", "T", queue, offset))
}

// expect checks the kinds of the warnings, which want separates by blanks, and parts of their texts.
func (c *cluster) expect(situation string, got safety.Warnings, want string, texts ...string) {
	c.Helper()
	var kinds []string
	var all strings.Builder
	for _, w := range got {
		kinds = append(kinds, string(w.Kind))
		fmt.Fprintln(&all, w)
	}
	ok := strings.Join(kinds, " ") == want
	for _, text := range texts {
		ok = ok && strings.Contains(all.String(), text)
	}
	if !ok {
		c.Errorf("%s: got %v, want [%s] with %q\n%s", situation, kinds, want, texts, &all)
	}
}

func (c *cluster) checked(warnings safety.Warnings, err error) safety.Warnings {
	c.Helper()
	c.must(err)
	return warnings
}

func combined(costs *safety.Costs, known safety.Warnings) safety.Warnings { return costs.With(known) }

// topic returns settings of the topic T. attributes have the form KEY=VALUE.
func topic(read, write int32, attributes ...string) *protocol.TopicConfig {
	cfg := protocol.NewTopicConfig("T")
	cfg.ReadQueueNums = read
	cfg.WriteQueueNums = write
	cfg.Attributes = map[string]string{}
	for _, attribute := range attributes {
		key, value, _ := strings.Cut(attribute, "=")
		cfg.Attributes[key] = value
	}
	return cfg
}

func readOnly(cfg *protocol.TopicConfig) *protocol.TopicConfig {
	cfg.Perm = protocol.PermRead
	return cfg
}

func ordered(cfg *protocol.TopicConfig) *protocol.TopicConfig {
	cfg.Order = true
	return cfg
}

// at returns the settings at broker-a, broker-b and so on.
func at(settings ...*protocol.TopicConfig) safety.Configs {
	configs := safety.Configs{}
	for i, cfg := range settings {
		configs[fmt.Sprintf("broker-%c", 'a'+i)] = cfg
	}
	return configs
}

func TestChangesOfATopic(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		c := startWith(t, allowingLoss)
		const (
			tiered    = "tiered.local.time=1"
			lite      = "message.type=LITE"
			priority  = "message.type=PRIORITY"
			compacted = protocol.AttrCleanupPolicy + "=" + protocol.CleanupCompaction
			window    = protocol.AttrDedupWindow + "=10m"
			byKey     = protocol.AttrDedupBy + "=" + protocol.DedupByKey
		)
		with := func(attributes ...string) *protocol.TopicConfig { return topic(4, 4, attributes...) }
		for _, row := range []struct {
			situation       string
			before, changed safety.Configs
			kinds, text     string
		}{
			{"no change", at(with()), at(with()), "", ""},
			{"a new topic", nil, at(with()), "", ""},
			{"more queues", at(with()), at(topic(8, 8)), "", ""},
			{"queues that nobody reads", at(with()), at(topic(4, 6)), "unreadable", "2 of 6 queues"},
			{"such queues in a read-only topic", at(with()), at(readOnly(topic(4, 6))), "", ""},

			{"an empty queue is removed", at(with()), at(topic(3, 3)), "", ""},
			{"a queue with messages is removed", at(with()), at(topic(2, 2)), "unread", "2 unread messages in 1 queue"},
			{"all queues are removed", at(with()), at(topic(0, 0)), "unread", "4 unread messages in 2 queues"},
			{"queues of another group are removed", at(with(), with()), at(with(), topic(1, 1)), "", ""},
			{"tiered history is removed", at(with(tiered)), at(topic(2, 2, tiered)), "unread history", ""},
			{"an empty tiered queue is removed", at(with(tiered)), at(topic(3, 3, tiered)), "", ""},
			{"tiered queues of another group", at(with(tiered), with(tiered)), at(with(tiered), topic(1, 1, tiered)), "", ""},
			{"tiering is off", at(with("tiered.local.time=-1")), at(topic(2, 2)), "unread", ""},

			{"less time than the brokers", at(with()), at(with("reserve.time=1")), "retention", "1 hour,"},
			{"more time than the brokers", at(with()), at(with("reserve.time=100")), "", ""},
			{"back to the time of the brokers", at(with("reserve.time=100")), at(with()), "retention", "72 hours"},
			{"the time of the brokers by name", at(with()), at(with("reserve.time=-1")), "", ""},
			{"a new topic with a short time", nil, at(with("reserve.time=1")), "", ""},
			{"less time at an unknown group", at(with(), with()), at(with(), with("reserve.time=1")), "", ""},
			{"no longer tiered", at(with(tiered)), at(with("tiered.local.time=-1")), "retention", ""},
			{"tiered without a tiered store", at(with()), at(with(tiered)), "no-tier", "broker-a"},
			{"a new tiered topic", nil, at(with(tiered)), "no-tier", ""},
			{"lite topics without light queues", at(with()), at(with(lite)), "no-lite", "broker-a"},
			{"a new parent of lite topics", nil, at(with(lite)), "no-lite", ""},
			{"a parent stays a parent", at(with(lite)), at(with(lite)), "", ""},

			{"an ordered topic gets queues", at(ordered(with())), at(ordered(topic(6, 6))), "order", "is ordered"},
			{"an ordered topic gets queues for reading", at(ordered(with())), at(ordered(topic(8, 4))), "", ""},
			{"a group of an ordered topic takes no sends", at(ordered(with()), with()), at(with(), readOnly(with())), "order", ""},
			{"it stays ordered, and keeps its keys", at(ordered(with()), ordered(with())), at(ordered(with()), readOnly(ordered(with()))), "sends", "at broker-b"},
			{"it takes sends again", at(ordered(with()), readOnly(ordered(with()))), at(ordered(with()), ordered(with())), "", ""},
			{"a group without queues for writing joins", at(ordered(with())), at(with(), topic(4, 0)), "", ""},
			{"a compacted topic loses an empty queue", at(with(compacted)), at(topic(3, 3, compacted)), "last-values", ""},
			{"a compacted topic gets queues", at(with(compacted)), at(topic(8, 8, compacted)), "order", "is compacted"},
			{"a compacted topic does not change", at(with(compacted)), at(with(compacted)), "", ""},
			{"a compacted topic takes no sends", at(with(compacted)), at(readOnly(with(compacted))), "", ""},
			{"a compacted topic takes sends again", at(readOnly(with(compacted))), at(with(compacted)), "", ""},

			{"priorities at one group", at(with()), at(with(priority)), "", ""},
			{"priorities at two groups", at(with(), with()), at(with(priority), with(priority)), "order", "is on 2 broker groups"},
			{"priorities get a second group", at(with(priority)), at(with(priority), with(priority)), "order", "only within a group"},
			{"priorities stay at two groups", at(with(priority), with(priority)), at(with(priority)), "", ""},

			{"a window at one group", nil, at(with(window)), "", ""},
			{"a window at two groups", at(with(window)), at(with(window), with(window)), "duplicates", "for 10m after"},
			{"a group lacks the window", at(with(), with()), at(with(window)), "duplicates", "different at broker-b"},
			{"a window by key", at(with(window), with(window)), at(with(window, byKey)), "duplicates", "for 10m after"},
			{"a group with a window takes no sends", at(with(window), with(window)), at(readOnly(with(window))), "duplicates", "for 10m after"},
		} {
			got := safety.NewChecker(t.Context(), c.conn, whole).Topic(t.Context(), "T", row.before, row.changed)
			c.expect(row.situation, got, row.kinds, row.text)
		}
	})
}

func TestChangesAreComparedWithTheCluster(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		c := startWith(t, allowingLoss)
		ctx := t.Context()
		one := admin.Target{Broker: c.master.Name}
		c.expect("set", combined(safety.TopicSet(ctx, c.conn, whole, topic(2, 2))), "unread")
		c.expect("set at one group", combined(safety.TopicSet(ctx, c.conn, one, topic(2, 2))), "unread")
		c.expect("no update", combined(safety.TopicUpdate(ctx, c.conn, whole, "T", nil)), "")
		c.expect("creation", safety.TopicCreation(ctx, c.conn, whole, topic(1, 2)), "unreadable")
		c.expect("creation at one group", safety.TopicCreation(ctx, c.conn, one, topic(1, 2)), "unreadable unread")

		shrink := func(cfg *protocol.TopicConfig) []topicadmin.QueueChange {
			return []topicadmin.QueueChange{{Broker: c.master, From: 4, To: 2, Config: cfg}}
		}
		c.expect("removal in steps", safety.QueueRemoval(ctx, c.conn, whole, "T", shrink(topic(4, 4))), "")
		tiered := topic(4, 4, "tiered.local.time=1")
		if safety.QueueRemoval(ctx, c.conn, whole, "T", shrink(tiered)).First(safety.History) == nil {
			t.Error("removal in steps does not warn about tiered history")
		}
		c.ask(topicadmin.TopicRequest(ordered(topic(4, 4))))
		c.expect("steps in an ordered topic", safety.QueueChanges(ctx, c.conn, whole, "T", shrink(topic(4, 4))), "order")
		c.expect("a broker without a tier", c.checked(safety.BrokerRemoval(ctx, c.conn, c.master)), "")
	})
}

// A check that has failed must not look like a check without warnings.
func TestUnreachableClusterIsNotSafe(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		c := start(t)
		ctx := t.Context()
		c.Brokers[0].Stop()
		c.NameServers[0].Stop()
		_, ofTopic := change.Make(ctx, c.conn, whole, &change.DeleteTopic{Topic: "T"}, change.Answer{})
		_, ofGroup := change.Make(ctx, c.conn, whole, &change.DeleteGroup{Group: "G"}, change.Answer{})
		_, ofBroker := safety.BrokerRemoval(ctx, c.conn, c.master)
		_, ofLimit := safety.StorageLimits(ctx, c.conn, whole, map[string]string{"fileReservedTime": "1"})
		if ofTopic == nil || ofGroup == nil || ofBroker == nil || ofLimit == nil {
			t.Errorf("the errors are %v, %v, %v and %v", ofTopic, ofGroup, ofBroker, ofLimit)
		}
		c.expect("a setting that needs no check", c.checked(safety.StorageLimits(ctx, c.conn, whole, map[string]string{"a": "1"})), "")

		const tiered = "tiered.local.time=1"
		got := safety.NewChecker(ctx, c.conn, whole).Topic(ctx, "T", at(topic(4, 4, tiered)), at(topic(3, 3, tiered)))
		c.expect("removed queues", got, "unread history unchecked", "cannot check")
		got = safety.NewChecker(ctx, c.conn, whole).Topic(ctx, "T", at(topic(4, 4, tiered)), at(topic(8, 8, tiered)))
		c.expect("added queues", got, "unchecked")
	})
}

func TestLiteTopicsNeedBothSettings(t *testing.T) {
	t.Parallel()
	for _, row := range []struct {
		enable, dispatch bool
		want             string
	}{{true, false, "no-lite"}, {false, true, "no-lite"}, {true, true, ""}} {
		virtual.Run(t, fmt.Sprint(row), func(t *testing.T) {
			c := startWith(t, func(cfg *broker.Config) {
				cfg.Store.LMQ.Enable = row.enable
				cfg.Store.LMQ.Dispatch = row.dispatch
			})
			c.expect("creation", safety.TopicCreation(t.Context(), c.conn, whole, topic(4, 4, "+message.type=LITE")), row.want)
		})
	}
}

func TestLimitsOfBrokers(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		c := start(t)
		for hours, want := range map[string]string{"71": "retention", "72": "setting", "100": ""} {
			values := map[string]string{"fileReservedTime": hours}
			c.expect(hours+" hours", c.plan(&change.SetSettings{Values: values}).Warnings, want)
		}
	})
}
