// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package broker_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/broker"
	"github.com/goddard-mq/goddard/internal/testcluster/virtual"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// deliversAt fails unless a topic gets its only message at a time.
func (r *running) deliversAt(topic string, due time.Time) {
	r.Helper()
	time.Sleep(time.Until(due) - 100*time.Millisecond)
	if r.end(topic) != 0 {
		r.Fatal("the message is early")
	}
	time.Sleep(2 * time.Second)
	if n := r.end(topic); n != 1 {
		r.Fatalf("%d messages are delivered", n)
	}
}

func TestStartDeliverTime(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		r := start(t)
		topic, due := r.topic(), time.Now().Add(time.Minute)
		r.send(topic, "x", props(fmt.Sprint("__STARTDELIVERTIME=", due.UnixMilli())))
		r.deliversAt(topic, due)
	})
}

func TestDelayInATransaction(t *testing.T) {
	for _, delay := range []string{"TIMER_DELAY_SEC=30", "DELAY=4"} {
		virtual.Run(t, delay, func(t *testing.T) {
			r := start(t)
			topic, due := r.topic(), time.Now().Add(30*time.Second)
			committed, rolledBack := r.sendHalf(topic, "shop", "committed", delay), r.sendHalf(topic, "shop", "x", delay)
			time.Sleep(5 * time.Second)
			r.success(protocol.EndTransaction, endExt(committed, commit, nil))
			r.success(protocol.EndTransaction, endExt(rolledBack, rollback, nil))
			r = r.afterCrash()
			if pending := r.transactionsOf(topic); len(pending) != 0 {
				t.Errorf("pending: %+v", pending)
			}
			r.deliversAt(topic, due)
			if m := r.first(topic, 0); string(m.Body) != "committed" {
				t.Errorf("delivered: %q", m.Body)
			}
		})
	}
}

func TestRecallInATransaction(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		r := start(t, func(c *broker.Config) { c.Timer.Recall = true })
		topic := r.topic()
		sent := r.send(topic, "x", ext{"a": "shop", "i": string(propertyText("TRAN_MSG=true PGROUP=shop TIMER_DELAY_SEC=30"))})
		recall := ext{"producerGroup": "shop", "topic": topic, "recallHandle": sent.ext("recallHandle")}
		if a := r.call(protocol.RecallMessage, recall); a.Code != protocol.SystemError {
			t.Errorf("a recall before the commit: %d %s", a.Code, a.Remark)
		}
		pending := r.transactionsOf(topic)[0]
		h := half{group: "shop", queueOffset: sent.ext("queueOffset"), physical: pending.PhysicalOffset}
		r.success(protocol.EndTransaction, endExt(h, commit, nil))
		r.success(protocol.RecallMessage, recall)
		time.Sleep(time.Minute)
		if a := r.call(protocol.RecallMessage, recall); r.end(topic) != 0 || !protocol.ErrTimerCancelled.In(a.Remark) {
			t.Errorf("%d messages are delivered; a second recall: %d %s", r.end(topic), a.Code, a.Remark)
		}
	})
}

// Two services have the same producer group. Each finds only its own transactions in its database.
func TestSharedProducerGroup(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		r := start(t, quickChecks, func(c *broker.Config) { c.Transactions.CheckMax = 0 })
		orders, refunds := r.topic(), r.topic()
		sendHalf := func(p *producer, topic string) {
			e := ext{"a": "shop", "b": topic, "c": "TBW102", "d": 1, "e": 0, "f": message.TransactionPrepared, "g": 1, "h": 0}
			e["i"] = string(propertyText("TRAN_MSG=true PGROUP=shop"))
			if resp := r.callOn(p.Conn, protocol.SendMessageV2, e, "x"); resp.Code != protocol.Success {
				t.Fatalf("send: %d %s", resp.Code, resp.Remark)
			}
		}
		// answer answers the next check of a producer, which must be about a topic.
		answer := func(p *producer, topic string, how int) *remoting.Command {
			cmd, m := p.check(t)
			if string(m.Topic) != topic {
				t.Fatalf("a check for topic %s, want %s", m.Topic, topic)
			}
			h := half{group: "shop", queueOffset: cmd.Fields.Text("tranStateTableOffset"), physical: m.PhysicalOffset}
			return r.callOn(p.Conn, protocol.EndTransaction, endExt(h, how, ext{"fromTransactionCheck": true}), nil)
		}
		shop, other, idle := r.producer("shop", "shop"), r.producer("other", "shop"), r.producer("idle", "shop")
		sendHalf(other, refunds)
		answer(other, refunds, commit)
		for range 3 {
			sendHalf(shop, orders)
			answer(shop, orders, commit)
		}
		if n := len(other.checks) + len(idle.checks); n > 0 {
			t.Errorf("other producers got %d checks", n)
		}

		_ = idle.Close()
		sendHalf(shop, orders)
		_ = shop.Close()
		if resp := answer(other, orders, rollback); resp.Code != protocol.NoPermission {
			t.Errorf("the rollback of the other service: %d %s", resp.Code, resp.Remark)
		}
		answer(r.producer("restarted", "shop"), orders, commit)
		r.readable(orders, 0, 4)
	})
}
