// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package broker_test

import (
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/access/namespace"
	"github.com/goddard-mq/goddard/internal/access/router"
	"github.com/goddard-mq/goddard/internal/broker"
	"github.com/goddard-mq/goddard/internal/broker/brokerconfig"
	"github.com/goddard-mq/goddard/internal/cluster/dataformat"
	"github.com/goddard-mq/goddard/internal/testcluster/virtual"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

func withNamespaces(c *broker.Config) { c.Topics.Namespaces = true }

// inNamespace returns header fields that name a namespace.
func inNamespace(name string, more ext) ext {
	e := ext{"ns": name, "nsd": true}
	maps.Copy(e, more)
	return e
}

func (r *running) topicCalled(names ...string) {
	for _, name := range names {
		r.topic(func(c *protocol.TopicConfig) { c.TopicName = name })
	}
}

// A request of RocketMQ's clients without an entry would be refused in a namespace. Goddard's own requests, whose
// codes begin at 900000, come from programs that write full names.
func TestNamespaceTableHasEveryClientRequest(t *testing.T) {
	t.Parallel()
	for _, route := range start(t).Routes() {
		a := route.Access
		if a.AboutNames() && a.Action != router.Internal && route.Code < 900_000 && !namespace.Listed(route.Code) {
			t.Errorf("%s has no entry in the table of package namespace", protocol.CodeName(route.Code))
		}
	}
}

func TestNamespacesHaveTheirOwnTopics(t *testing.T) {
	t.Parallel()
	r := start(t, withNamespaces)
	r.topicCalled("orders", "test%orders", "prod%orders")
	for _, name := range []string{"test", "", "prod"} { // on one connection
		r.send("orders", "in "+name, inNamespace(name, nil))
	}
	for _, c := range []struct{ namespace, topic, group, want string }{
		{"test", "orders", "billing", "in test"},
		{"", "orders", "billing", "in "},
		{"prod", "orders", "billing", "in prod"},
		{"", "test%orders", "test%billing", "in test"},
		{"test", "test%orders", "test%billing", "in test"},
	} {
		r.readable(namespace.Full(c.namespace, c.topic), 0, 1)
		a := r.pull(c.topic, c.group, 0, inNamespace(c.namespace, nil))
		if a.bodies() != c.want || string(a.records()[0].Topic) != c.topic {
			t.Errorf("%+v: got %q %s", c, a.Body, a.Remark)
		}
	}
	for _, topic := range []string{"prod%orders", protocol.TopicSchedule} {
		if a := r.pull(topic, "billing", 0, inNamespace("test", nil)); a.Code != protocol.TopicNotExist {
			t.Errorf("pull of %s: %s", topic, protocol.ResponseName(a.Code))
		}
	}
	var listed protocol.TopicConfigWrapper
	r.call(protocol.GetAllTopicConfig, inNamespace("prod", nil)).decode(&listed)
	if got := slices.Sorted(maps.Keys(listed.TopicConfigTable)); !slices.Equal(got, []string{"%RETRY%billing", "orders"}) {
		t.Errorf("topics: %q", got)
	}

	r.set(func(c *broker.Config) { c.Topics.Namespaces = false })
	if got := r.pull("orders", "billing", 0, inNamespace("test", nil)).bodies(); got != "in " {
		t.Errorf("without the setting: %q", got)
	}
}

func TestOffsetsDoNotLeaveTheNamespace(t *testing.T) {
	t.Parallel()
	r := start(t, withNamespaces)
	r.topicCalled("prod%orders")
	r.send("orders", "secret", inNamespace("prod", nil))
	at := r.first("prod%orders", 0).PhysicalOffset
	open := r.sendHalf("prod%orders", "test%shop", "secret", "UNIQ_KEY=K")
	for code, fields := range map[int32]ext{
		protocol.ViewMessageByID:     {"offset": at, "topic": "orders"},
		protocol.ConsumerSendMsgBack: {"offset": at, "group": "billing", "delayLevel": -1},
		protocol.EndTransaction:      endExt(open, commit, ext{"producerGroup": "shop"}),
	} {
		if a := r.call(code, inNamespace("test", fields)); a.Code != protocol.SystemError {
			t.Errorf("%s from another namespace: %s", protocol.CodeName(code), protocol.ResponseName(a.Code))
		}
	}
	if r.Probe().Topics.Get("%DLQ%test%billing") != nil || len(r.transactionsOf("prod%orders")) != 1 {
		t.Error("a refused request has had an effect")
	}

	viewed := r.success(protocol.ViewMessageByID, inNamespace("prod", ext{"offset": at})).records()[0]
	if string(viewed.Topic) != "orders" {
		t.Errorf("viewed a message of %s", viewed.Topic)
	}
	r.success(protocol.ConsumerSendMsgBack, inNamespace("prod", ext{"offset": at, "group": "billing", "delayLevel": -1}))
	r.readable("%DLQ%prod%billing", 0, 1)
	dead := r.pull("%DLQ%billing", "reader", 0, inNamespace("prod", nil)).records()[0]
	origin, _ := message.FindProperty(dead.Properties, message.PropRetryTopic)
	if string(dead.Topic) != "%DLQ%billing" || string(origin) != "orders" {
		t.Errorf("dead letter in %s, from %s", dead.Topic, origin)
	}
}

func TestPopRetryInNamespace(t *testing.T) {
	t.Parallel()
	r := start(t, withNamespaces)
	r.topicCalled("test%jobs")
	r.group(func(c *protocol.SubscriptionGroupConfig) { c.GroupName = "test%workers" })
	own := inNamespace("test", nil)
	p := &popper{running: r, topicName: "jobs", groupName: "workers", options: own}
	r.send("jobs", "m", own)
	p.hide(p.gets("m")[0], 1, own)
	again := p.gets("m")[0]
	if again.Handle.Retry == protocol.NotRetried || string(again.Topic) != "jobs" {
		t.Fatalf("the retry has the topic %s and the handle %s", again.Topic, again.Handle)
	}
	again = p.hide(again, longInvisible, own)
	r.success(protocol.AckMessage, p.handleExt(again.Handle, own))
	r.until("the retry is acknowledged", func() bool {
		offset, _ := r.Probe().Offsets.Query("%RETRY%test%workers_test%jobs", "test%workers", 0)
		return offset == 1
	})
}

func TestTransactionCheckInNamespace(t *testing.T) {
	t.Parallel()
	r := start(t, withNamespaces, quickChecks, func(c *broker.Config) { c.Transactions.CheckMax = 10_000 })
	r.topicCalled("test%orders")
	p := &producer{checks: make(chan *remoting.Command, 10_000)}
	p.Conn = r.dial(p)
	heartbeat := protocol.HeartbeatData{ClientID: "c", ProducerDataSet: []protocol.ProducerData{{GroupName: "shop"}}}
	r.ask(p.Conn, protocol.HeartBeat, inNamespace("test", nil), javajson.Marshal(heartbeat, javajson.Bare)...).
		is(protocol.Success, "")
	r.send("orders", "m", inNamespace("test", ext{
		"a": "shop",
		"f": message.TransactionPrepared,
		"i": string(propertyText("TRAN_MSG=true PGROUP=shop UNIQ_KEY=K")),
	}))
	check, record := p.check(t)
	group, _ := message.FindProperty(record.Properties, message.PropProducerGroup)
	if string(group) != "shop" || string(record.Topic) != "orders" || check.Fields.Text("topic") != "orders" {
		t.Fatalf("check for the group %s and the topics %s and %s", group, record.Topic, check.Fields.Text("topic"))
	}
	h := half{group: "shop", id: "K", queueOffset: check.Fields.Text("tranStateTableOffset"), physical: record.PhysicalOffset}
	r.endTransaction(h, commit, inNamespace("test", ext{"fromTransactionCheck": true})).is(protocol.Success, "")
	r.readable("test%orders", 0, 1)
}

// The replica translates a request, and the master must not translate it or its response a second time.
func TestForwardedRequestKeepsItsNamespace(t *testing.T) {
	t.Parallel()
	g := startReplicas(t, 2, withNamespaces)
	master, replica := g.replicas[0], g.replicas[1]
	master.server.Broker().Probe().Format.Finish(dataformat.Full) // the scripted controller finishes no upgrade
	replica.server.Broker().Probe().Format.Finish(dataformat.Full)
	own := inNamespace("test", nil)
	replica.untilAccepted("the replica forwards", "orders", "m", own, "")
	master.until("the master has the message", func() bool { return master.pull("test%orders", "reader", 0, nil).bodies() == "m" })
	queue := protocol.MessageQueue{BrokerName: "broker-a", Topic: "orders"}
	lock := protocol.LockBatchBody{ClientID: "c", ConsumerGroup: "workers", MQSet: []protocol.MessageQueue{queue}}
	var locked protocol.LockBatchResponse
	replica.call(protocol.LockBatchMQ, own, javajson.Marshal(lock, javajson.Bare)...).decode(&locked)
	if !slices.Equal(locked.LockOKMQSet, lock.MQSet) || master.lockQueue("test%workers", "other", "test%orders", 0) {
		t.Errorf("locked %v, and not the queue of the namespace at the master", locked.LockOKMQSet)
	}
}

func (r *running) setNamespaces(value string) answer {
	r.Helper()
	return r.call(protocol.UpdateBrokerConfig, nil, []byte(namespace.Setting+"="+value)...)
}

func (r *running) refusesNamespaces(remedy string) {
	r.Helper()
	a := r.setNamespaces("true")
	if a.Code != protocol.IllegalOperation || !strings.Contains(a.Remark, remedy) || r.Config().Topics.Namespaces {
		r.Errorf("got %s %q, want a refusal with %q", protocol.ResponseName(a.Code), a.Remark, remedy)
	}
}

// startUnfinished runs a broker whose migration from RocketMQ is not finished.
func startUnfinished(t *testing.T, change ...func(*broker.Config)) *running {
	t.Helper()
	r := start(t, change...)
	r.send(r.topic(), "a", nil)
	r.stop()
	root := r.cfg.Store.Root
	r.noError(os.WriteFile(filepath.Join(root, "config", "upgrade.json"), []byte(`{"finishedFormat":4}`), 0o600))
	r.noError(os.Remove(filepath.Join(root, "inventory")))
	return startWith(t, r.cfg)
}

func TestNamespacesAtTheStartWarnOfAnUnfinishedUpgrade(t *testing.T) {
	t.Parallel()
	asSlave := func(c *broker.Config) { c.Identity.Role, c.Identity.ID = brokerconfig.Slave, 1 }
	for situation, row := range map[string]struct {
		start    func(*testing.T) *running
		warnings int
	}{
		"unfinished upgrade": {func(t *testing.T) *running { return startUnfinished(t, withNamespaces) }, 1},
		"no namespaces":      {func(t *testing.T) *running { return startUnfinished(t) }, 0},
		"new master":         {func(t *testing.T) *running { return start(t, withNamespaces) }, 0},
		"new slave":          {func(t *testing.T) *running { return start(t, withNamespaces, asSlave) }, 0},
	} {
		virtual.Run(t, situation, func(t *testing.T) {
			r := row.start(t)
			time.Sleep(2*broker.EarlyNamespacesWait + time.Second)
			if n := strings.Count(r.log.String(), "namespaces are enabled before the upgrade"); n != row.warnings {
				t.Errorf("%d warnings, want %d", n, row.warnings)
			}
		})
	}
}

func TestNamespacesWaitForTheFinishedUpgrade(t *testing.T) {
	t.Parallel()
	r := startUnfinished(t)
	r.refusesNamespaces("goddard cluster upgrade finish")
	r.setNamespaces("false").is(protocol.Success, "")
	r.noError(r.Probe().Upgrade.Finish(t.Context()))
	r.setNamespaces("true").is(protocol.Success, "")
}

func TestNamespacesWaitForAnOlderReplica(t *testing.T) {
	t.Parallel()
	master := startMaster(t)
	master.connectAsOlder(master.slaves.Addr().String(), make([]byte, 8))
	master.until("the older slave is connected", func() bool {
		return strings.Contains(master.log.String(), "slave connected")
	})
	master.refusesNamespaces("upgrade the broker on 127.0.0.1")
}

func TestNewGroupCanTurnNamespacesOn(t *testing.T) {
	t.Parallel()
	master := startMaster(t)
	slave := startSlave(t, master)
	slave.copied(master)
	slave.setNamespaces("true").is(protocol.Success, "")
	master.setNamespaces("true").is(protocol.Success, "")
	master.hasFormat(dataformat.Full)
}

func TestNamespacesFromTheStartAreRefusedDuringAnUpgrade(t *testing.T) {
	t.Parallel()
	r := startUnfinished(t, withNamespaces)
	r.topicCalled("test%orders")
	r.until("the client is refused", func() bool {
		return strings.Contains(r.trySend("orders", "m", inNamespace("test", nil)).Remark, "cluster upgrade finish")
	})
	r.send("test%orders", "m", nil)
	r.noError(r.Probe().Upgrade.Finish(t.Context()))
	r.send("orders", "m", inNamespace("test", nil))
}

// shopProducer connects a member of the group "shop", which sends a half message to each topic. All such members have
// the same client id.
func (r *running) shopProducer(topics ...string) *producer {
	p := r.producer("c", "shop")
	for _, topic := range topics {
		fields := props("TRAN_MSG=true PGROUP=shop")
		fields["f"] = message.TransactionPrepared
		r.ask(p.Conn, protocol.SendMessageV2, sendExt(topic, fields), 'm').is(protocol.Success, "")
	}
	return p
}

func TestProducerGroupInSeveralNamespaces(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		r := start(t, withNamespaces, quickChecks)
		producers := map[string]*producer{"nothing": r.shopProducer()}
		for _, topic := range []string{"prod%orders", "test%orders", "orders"} {
			r.topicCalled(topic)
			producers[topic] = r.shopProducer(topic, topic)
		}
		time.Sleep(time.Second)
		for topic, p := range producers {
			if topic != "nothing" && len(p.checks) != 6 {
				t.Errorf("the producer of %s got %d checks, want 6", topic, len(p.checks))
			}
			for len(p.checks) > 0 {
				if _, record := p.check(t); string(record.Topic) != topic {
					t.Errorf("the producer of %s was asked about %s", topic, record.Topic)
				}
			}
		}
	})
}

// After a restart, as after a failover, the broker knows nothing about the members.
func TestTransactionWaitsForAProducerOfItsNamespace(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		r := start(t, withNamespaces, quickChecks)
		r.topicCalled("prod%orders", "test%orders")
		open := r.sendHalf("prod%orders", "shop", "paid", "UNIQ_KEY=K")
		r.stop()
		r = startWith(t, r.cfg)
		r.shopProducer()
		other := r.shopProducer("test%orders")
		r.set(func(c *broker.Config) { c.Store.Retention.Reserved = 0 })
		time.Sleep(7 * time.Second)
		answer := ext{"fromTransactionCheck": true}
		refused := r.ask(other.Conn, protocol.EndTransaction, endExt(open, rollback, answer))
		list := r.transactionsOf("prod%orders")
		if refused.Code != protocol.NoPermission || len(list) != 1 || list[0].Checks != 0 {
			t.Fatalf("rollback from another namespace: %s; pending: %+v", protocol.ResponseName(refused.Code), list)
		}
		if !strings.Contains(r.log.String(), "a transaction is not checked") {
			t.Error("there is no warning")
		}
		own := r.shopProducer("prod%orders")
		if _, record := own.check(t); string(record.Body) != "paid" {
			t.Errorf("the first check is about %q", record.Body)
		}
		r.ask(own.Conn, protocol.EndTransaction, endExt(open, commit, answer)).is(protocol.Success, "")
		r.readable("prod%orders", 0, 1)
	})
}

func TestAnyMemberIsAskedWithoutNamespaces(t *testing.T) {
	t.Parallel()
	r := start(t, quickChecks)
	r.topicCalled("prod%orders")
	r.sendHalf("prod%orders", "shop", "paid", "UNIQ_KEY=K")
	r.shopProducer().check(t)
}
