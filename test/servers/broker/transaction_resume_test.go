// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package broker_test

import (
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/broker"
	"github.com/goddard-mq/goddard/internal/testcluster/virtual"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// expireTransactions lets the broker give up all pending transactions.
func (r *running) expireTransactions() {
	r.Helper()
	r.set(func(c *broker.Config) { c.Store.Retention.Reserved = 0 })
	time.Sleep(40 * time.Second)
	if list := r.transactionsOf(""); len(list) > 0 {
		r.Fatalf("not given up: %+v", list)
	}
	r.set(func(c *broker.Config) { c.Store.Retention.Reserved = time.Hour })
}

func withoutCheckLimit(c *broker.Config) { c.Transactions.CheckMax = 0 }

func TestUnaskedTransactionIsResumedOnce(t *testing.T) {
	virtual.Test(t, testUnaskedTransactionIsResumedOnce)
}

func testUnaskedTransactionIsResumedOnce(t *testing.T) {
	r := start(t, withoutCheckLimit)
	topic, group := r.topic(), name("P")
	h := r.sendHalf(topic, group, "x", "")
	r.sendHalf(topic, name("gone"), "y", "")
	r.expireTransactions()

	r = r.afterCrash()
	p := r.producer("p", group)
	time.Sleep(10 * time.Second)
	check, m := p.check(t)
	h.queueOffset, h.physical = check.Fields.Text("tranStateTableOffset"), m.PhysicalOffset
	r.endTransaction(h, commit, ext{"fromTransactionCheck": true}).is(protocol.Success, "")
	delivered := r.first(topic, 0)
	if _, marked := message.FindProperty(delivered.Properties, "TRANSACTION_UNASKED"); marked || string(delivered.Body) != "x" {
		t.Errorf("delivered: %q with %q", delivered.Body, delivered.Properties)
	}

	// This list is the proof when the new half message has expired.
	var resends protocol.Resends
	if err := javajson.Unmarshal(r.success(protocol.GetResends, ext{"topic": protocol.TopicTransCheckMax}).Body, &resends); err != nil {
		t.Fatal(err)
	}
	if resends.Find(0, 0) == nil || resends.Find(0, 1) != nil {
		t.Errorf("recorded as resumed: %+v", resends)
	}

	r = r.afterCrash()
	r.producer("p", group)
	time.Sleep(time.Minute)
	if list := r.transactionsOf(""); len(list) > 0 || r.end(topic) != 1 {
		t.Errorf("%d messages, and these are pending: %+v", r.end(topic), list)
	}
}

func TestOtherGivenUpTransactionsWaitForAnOperator(t *testing.T) {
	t.Parallel()
	for situation, arrange := range map[string]func(r *running, topic, group string){
		"the producer has not decided": func(r *running, _, group string) {
			r.producer("p", group)
			time.Sleep(10 * time.Second)
		},
		"the topic was created again": func(r *running, topic, _ string) {
			r.success(protocol.DeleteTopicInBroker, ext{"topic": topic})
			r.topic(func(c *protocol.TopicConfig) { c.TopicName = topic })
		},
	} {
		virtual.Run(t, situation, func(t *testing.T) {
			r := start(t, withoutCheckLimit)
			topic, group := r.topic(), name("P")
			r.sendHalf(topic, group, "x", "")
			arrange(r, topic, group)
			r.expireTransactions()
			r.producer("next", group)
			time.Sleep(time.Minute)
			if list := r.transactionsOf(""); len(list) > 0 {
				t.Errorf("resumed: %+v", list)
			}
		})
	}
}
