// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package broker_test

// This file tests what happens to messages that stay without a deadline.

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/broker"
	"github.com/goddard-mq/goddard/internal/testcluster/virtual"
	"github.com/goddard-mq/goddard/internal/wire/attr"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

func withoutDeadline(c *broker.Config) {
	c.Store.Retention.UnreadReserved = broker.DefaultConfig().Store.Retention.UnreadReserved
}

// ofDisk returns how many messages of 8,000 bytes take some percent of a small disk.
func ofDisk(percent int) int { return smallDiskBytes * percent / 100 / 8000 }

func (r *running) losses() (list []protocol.Lost) {
	r.Helper()
	var info protocol.KVTable
	r.success(protocol.GetBrokerRuntimeInfo, ext{"extended": true}).decode(&info)
	if text := info.Table[protocol.LostKey]; text != "" {
		r.noError(json.Unmarshal([]byte(text), &list))
	}
	return list
}

func (r *running) hasLost(group string, cause protocol.LostBy) {
	r.Helper()
	losses := r.losses()
	if !slices.ContainsFunc(losses, func(l protocol.Lost) bool { return l.Group == group && l.Cause == cause }) {
		r.Errorf("the losses %+v have none of group %q by %s", losses, group, cause)
	}
}

// abandon lets the present messages expire, and waits until their groups are abandoned.
func (b *onDisk) abandon() {
	b.clock.pass(4 * oneDay)
	time.Sleep(2 * time.Minute)
}

func TestUnreadMessagesStayUntilSomebodySetsATime(t *testing.T) {
	t.Parallel()
	kafkas := func(c *protocol.TopicConfig) {
		c.Attributes = map[string]string{attr.ReserveTime: "168", attr.ReserveAssumed: "168"}
	}
	for what, settings := range map[string]func(*protocol.TopicConfig){"a usual topic": func(*protocol.TopicConfig) {}, "Kafka's default": kafkas} {
		virtual.Run(t, what, func(t *testing.T) {
			b := startOnDisk(t, withoutDeadline)
			topic, group := b.backlog(10, 100, settings)
			b.commit(topic, group, 0, 4)
			b.turnOver()
			b.clock.pass(1000 * oneDay)
			time.Sleep(2 * time.Minute)
			b.has(topic, 4, 10)
			if losses := b.losses(); len(losses) > 0 {
				t.Errorf("the losses are %+v", losses)
			}

			b.configure("refuseLossyChanges", "false")
			b.configure("fileReservedTime", "72")
			time.Sleep(2 * time.Minute)
			b.has(topic, 10, 10)
			b.hasLost(group, protocol.LostByExpiry)
		})
	}
}

func TestConsumedMessagesOfAnAssumedTimeAreNoLoss(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		b := startOnDisk(t)
		topic, group := b.backlog(1, 8000, func(c *protocol.TopicConfig) {
			c.Attributes = map[string]string{attr.ReserveTime: "168", attr.ReserveAssumed: "168"}
		})
		for next := 2; next < ofDisk(150); next++ {
			b.offer(topic, 1, 8000)
			b.commit(topic, group, 0, next)
		}
		if first, _ := b.Probe().Store.QueueRange(topic, 0); first == 0 || len(b.losses()) > 0 {
			t.Errorf("the topic begins at %d, and the losses are %+v", first, b.losses())
		}
	})
}

func TestExpiredBacklogGoesBeforeConsumedMessages(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		b := startOnDisk(t, withoutDeadline)
		abandoned, _ := b.backlog(ofDisk(50), 8000)
		b.abandon()
		b.offer(b.filler, ofDisk(15), 8000)
		b.has(abandoned, 0, int64(ofDisk(50)))
		b.offer(b.filler, ofDisk(40), 8000)
		b.has(b.filler, 0, int64(ofDisk(15)+ofDisk(40)))
		if left := len(b.offsets(abandoned)); left < ofDisk(5) || left > ofDisk(30) {
			t.Errorf("%d of %d abandoned messages are left", left, ofDisk(50))
		}
		if losses := b.losses(); len(losses) > 0 {
			t.Errorf("the losses are %+v", losses)
		}
	})
}

func TestExpiredBacklogGoesForASmallerReplica(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		master := startOnDisk(t, withoutDeadline)
		master.disk.SetCapacity(10 * smallDiskBytes)
		slave := master.fixedSlave(t)
		abandoned, _ := master.backlog(ofDisk(50), 8000)
		master.abandon()
		master.offer(master.filler, ofDisk(55), 8000)
		slave.copied(master.running)
		slave.has(master.filler, 0, int64(ofDisk(55)))
		if left := len(master.offsets(abandoned)); left == 0 || left > ofDisk(30) {
			t.Errorf("%d of %d abandoned messages are left", left, ofDisk(50))
		}
	})
}

// The abandoned backlog has grown to the limit with messages that have not expired.
func TestAbandonedGroupStopsNobodyAfterARestart(t *testing.T) {
	t.Parallel()
	for what, stored := range map[string]bool{"the fact is stored": true, "it is lost": false} {
		virtual.Run(t, what, func(t *testing.T) {
			b := startOnDisk(t)
			topic, _ := b.backlog(1, 8000)
			b.abandon()
			archive := b.topic(keptFor(720))
			b.offer(archive, ofDisk(30), 8000)
			b.offer(topic, ofDisk(100), 8000)
			b.stop()
			more := ofDisk(100)
			if !stored {
				more = ofDisk(5)
				for _, suffix := range []string{"", ".bak"} {
					_ = b.disk.Remove(b.cfg.Store.Root + "/config/learnt.json" + suffix)
				}
				b.noError(b.disk.Remove(b.cfg.Store.Root + "/inventory"))
			}
			b.restartOn(b.disk)
			first, _ := b.Probe().Store.QueueRange(topic, 0)
			b.offer(topic, more, 8000)
			time.Sleep(10 * time.Second)
			b.has(archive, 0, int64(ofDisk(30)))
			if now, _ := b.Probe().Store.QueueRange(topic, 0); (now > first) != stored {
				t.Errorf("the backlog began at %d, and now at %d", first, now)
			}
		})
	}
}

func TestTopicThatNeverExpiresIsRefusedAndCostsNothing(t *testing.T) {
	withEachKindOfHold(t, func(f *filling) {
		archive, ledger := f.topic(keptFor(720)), f.topic(keptFor(protocol.EndlessRetention))
		f.accepts(ledger, 1, "", nil)
		f.accepts(archive, 100, "", nil)
		refusal := f.produce(ledger, diskFull, "", nil)
		if !strings.Contains(refusal, "never expire") || !strings.Contains(refusal, "goddard topic update "+ledger+" --retention") {
			f.Errorf("the refusal is %q", refusal)
		}
		if f.moves {
			var info protocol.RuntimeInfo
			f.success(protocol.GetBrokerRuntimeInfo, ext{"extended": true}).decode(&info)
			reported := slices.ContainsFunc(info.Faults, func(fault protocol.Fault) bool {
				return fault.Kind == protocol.RefusedTopic && fault.Topic == ledger && strings.Contains(fault.Cause.String(), "never expire")
			})
			if !reported || info.Table["refusedTopics"] != ledger { // The tools of 1.5.0 read that key.
				f.Errorf("the faults are %+v, and the refused topics %q", info.Faults, info.Table["refusedTopics"])
			}
			f.accepts(f.topic(), diskFull, "", nil)
		}
		for _, topic := range []string{archive, ledger} {
			if first, _ := f.Probe().Store.QueueRange(topic, 0); first > 0 {
				f.Errorf("topic %s has lost %d messages", topic, first)
			}
		}
	})
}
