// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package broker_test

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/state"
	"github.com/goddard-mq/goddard/internal/broker/state/statelog"
	"github.com/goddard-mq/goddard/internal/testcluster/virtual"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// planPurge returns the fields of the request that purges a topic, before a time if one is given.
func (r *running) planPurge(topic string, before ...time.Time) ext {
	r.Helper()
	e := ext{"topic": topic}
	for _, at := range before {
		e["before"] = at.UnixMilli()
	}
	var plan protocol.PurgePlan
	r.noError(javajson.Unmarshal(r.success(protocol.PlanPurge, e).Body, &plan))
	return ext{"topic": topic, "position": plan.Position, "storeTime": plan.StoreTime}
}

// hasRange checks the offsets of queue 0, and that a pull and a search by time lead to the first offset.
func (r *running) hasRange(topic string, first, end int64) {
	r.Helper()
	if low, high := r.Probe().Store.QueueRange(topic, 0); low != first || high != end {
		r.Fatalf("the queue has the offsets %d to %d, want %d to %d", low, high, first, end)
	}
	found := r.success(protocol.SearchOffsetByTimestamp, ext{"topic": topic, "queueId": 0, "timestamp": 1})
	if found.ext("offset") != fmt.Sprint(first) {
		r.Errorf("the search by time found offset %s, want %d", found.ext("offset"), first)
	}
	if first == 0 {
		return
	}
	if a := r.pull(topic, protocol.GroupTools, 0, nil); len(a.Body) > 0 || a.ext("nextBeginOffset") != fmt.Sprint(first) {
		r.Errorf("a pull got %d bytes and the next offset %s, want offset %d", len(a.Body), a.ext("nextBeginOffset"), first)
	}
}

// cannotFind checks that a message is found neither by its key nor by its physical offset.
func (r *running) cannotFind(topic, key string, physicalOffset int64) {
	r.Helper()
	byID := r.call(protocol.ViewMessageByID, ext{"topic": topic, "offset": physicalOffset})
	if byKey := r.query(topic, key, nil); len(byID.Body)+len(byKey.Body) > 0 {
		r.Errorf("found %d bytes by id and %d bytes by key", len(byID.Body), len(byKey.Body))
	}
}

func TestPurgeByTime(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		r := start(t)
		topic := r.topic(func(c *protocol.TopicConfig) { c.ReadQueueNums, c.WriteQueueNums = 2, 2 })
		other := r.topic()
		r.send(other, "other", nil)
		r.sendKeyed(topic, 2, 0, 6)
		purged := r.first(topic, 1).PhysicalOffset
		time.Sleep(time.Second)
		before := time.Now()
		r.sendKeyed(topic, 2, 6, 10)
		r.success(protocol.PurgeTopic, r.planPurge(topic, before))
		crashed := r.afterCrash()
		crashed.hasRange(topic, 3, 5)
		r.stop()
		r.noError(os.RemoveAll(filepath.Join(r.cfg.Store.Root, "consumequeue")))
		r = startWith(t, r.cfg)
		r.hasRange(topic, 3, 5)
		r.hasRange(other, 0, 1)
		r.cannotFind(topic, "k1", purged)
	})
}

func TestPurgeInTheTier(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		tiers := newTieredStore(t)
		r := start(t, smallTieredFiles)
		r.stop()
		r = startWith(t, r.cfg, tiers.use)
		topic := r.topic(tieredTopic(1))
		r.sendKeyed(topic, 1, 0, 3)
		purged := r.first(topic, 0).PhysicalOffset
		request := r.planPurge(topic)
		r.sendKeyed(topic, 1, 3, 140)
		r.untilArchived(r.Broker)
		r.success(protocol.PurgeTopic, request)
		time.Sleep(100 * time.Millisecond)
		r.hasRange(topic, 3, 140)
		r.cannotFind(topic, "k0", purged)
		if len(r.query(topic, "k3", nil).records()) != 1 {
			t.Error("the first kept message is not found")
		}

		r.success(protocol.PurgeTopic, r.planPurge(topic))
		r.hasRange(topic, 140, 140)
		r.until("the objects are deleted", func() bool { return len(tiers.objects(topic)) == 0 })

		r.success(protocol.DeleteTopicInBroker, ext{"topic": topic})
		r.topic(tieredTopic(1), func(c *protocol.TopicConfig) { c.TopicName = topic })
		r.sendKeyed(topic, 1, 0, 140)
		r.untilArchived(r.Broker)
		r.hasRange(topic, 0, 140)
	})
}

func TestPurgeRemovesPopRetriesOfPurgedMessagesOnly(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		p := start(t).popper()
		p.options["invisibleTime"] = 1000
		p.sends("purged")
		request := p.planPurge(p.topicName)
		p.sends("kept")
		for range 2 {
			p.gets("purged kept")
			time.Sleep(3 * time.Second)
		}
		p.success(protocol.PurgeTopic, request)
		p.ack(p.gets("kept")...)
		p.gets("")

		p.sends("failed")
		p.gets("failed")
		time.Sleep(3 * time.Second)
		p.success(protocol.PurgeTopic, p.planPurge(p.topicName))
		p.hasRange(p.Probe().Retries.OfTopic(p.topicName)[0], 5, 5)
	})
}

func TestPurgedRetryIsNotRedeliveredInOrder(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		p := start(t).popper()
		p.options["invisibleTime"] = 5000
		p.sends("purged")
		p.gets("purged")
		request := p.planPurge(p.topicName)
		p.options["invisibleTime"] = 1000
		p.sends("kept")
		p.gets("kept")
		time.Sleep(8 * time.Second) // both messages move to the retry topic, the newer message first

		p.options["order"] = true
		p.gets("kept purged")
		p.success(protocol.PurgeTopic, request)
		time.Sleep(3 * time.Second)
		p.ack(p.gets("kept")...)
		p.gets("")
	})
}

func TestPurgeUnblocksAnOrderedQueue(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		p := start(t).popper()
		p.options["order"] = true
		p.sends("leased waiting")
		p.gets("leased")
		p.success(protocol.PurgeTopic, p.planPurge(p.topicName))
		p.sends("new")
		p.gets("new")
	})
}

func purgesOf(s *state.State) *state.Component {
	all := s.Probe().Components()
	return all[slices.IndexFunc(all, func(c *state.Component) bool { return c.Kind == statelog.Purge.Name })]
}

func TestPurgeBeyondTheLogSparesNewMessages(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		r := start(t)
		topic := r.topic()
		r.send(topic, "a", nil)
		shorter := r.afterCrash()
		r.send(topic, "b", nil)
		request := r.planPurge(topic)
		r.success(protocol.PurgeTopic, request)

		// The broker with the shorter log has copied the table, and then its log continues with another message.
		page, _ := purgesOf(r.Probe().State).Page("")
		if err := purgesOf(shorter.Probe().State).Restore([][]byte{page}); err != nil {
			t.Fatal(err)
		}
		shorter.hasRange(topic, 1, 1)
		shorter.Probe().State.Cut(shorter.Probe().Store.LogEnd())
		time.Sleep(time.Second)
		shorter.send(topic, "c", nil)
		if a := shorter.call(protocol.PurgeTopic, request); !strings.Contains(a.Remark, "was not purged") {
			t.Errorf("the repeated request was answered with %d %s", a.Code, a.Remark)
		}
		shorter.hasRange(topic, 1, 2)

		// The next master does not have the purge at all.
		if err := purgesOf(shorter.Probe().State).Restore(nil); err != nil {
			t.Fatal(err)
		}
		shorter.hasRange(topic, 0, 2)
	})
}

func TestPurgedMessageIsNoDuplicate(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		r := start(t)
		topic := r.windowed("id", "")
		r.sendPatiently(topic, "a", props("UNIQ_KEY=U"))
		r.success(protocol.PurgeTopic, r.planPurge(topic))
		for range 2 {
			r.sendPatiently(topic, "a", props("UNIQ_KEY=U"))
			r.hasRange(topic, 1, 2)
		}
	})
}

func TestPurgeRefusals(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		r := startUnfinished(t)
		with := func(key, value string) string {
			return r.topic(func(c *protocol.TopicConfig) { c.Attributes = map[string]string{key: value} })
		}
		for topic, want := range map[string]string{
			r.topic():                            "goddard cluster upgrade finish",
			"none":                               "does not exist",
			"%LMQ%a":                             "light message queue",
			protocol.TopicSchedule:               "system topic",
			with("cleanup.policy", "COMPACTION"): "compacted",
			with("message.type", "LITE"):         "lite topics",
		} {
			for _, code := range []int32{protocol.PlanPurge, protocol.PurgeTopic} {
				if a := r.call(code, ext{"topic": topic, "position": 1, "storeTime": 1}); !strings.Contains(a.Remark, want) {
					t.Errorf("%s of %s: %q, want %q", protocol.CodeName(code), topic, a.Remark, want)
				}
			}
		}
		r.stop()
		if _, err := os.Stat(filepath.Join(r.cfg.Store.Root, "config", "purges.json")); err == nil {
			t.Error("the refused purges have left a file")
		}
	})
}

func TestPurgeWithALane(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		f := start(t).family(false)
		topic := f.base.topicName
		f.base.gets("")
		f.define(nil)
		f.sends("c-retried c-unread a-unread")
		request := f.planPurge(topic)
		f.sends("c-kept a-kept")
		f.lane.hide(f.lane.gets("c-retried")[0], 0)
		time.Sleep(time.Second)
		f.success(protocol.PurgeTopic, request)
		f.lane.hasLag(1)
		f.base.hasLag(1)
		f.lane.ack(f.lane.gets("c-kept")...)
		f.base.ack(f.base.gets("a-kept")...)
		f.lane.gets("")
		f.base.gets("")
	})
}

func TestDeletedLaneReturnsNoPurgedMessage(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		f := start(t).family(false)
		f.Probe().Offsets.Commit(f.base.topicName, f.base.groupName, 0, 0)
		f.define(nil)
		f.sends("c-purged")
		request := f.planPurge(f.base.topicName)
		f.sends("c-kept")
		taken := f.lane.gets("c-purged c-kept")
		// The retry of the kept message comes first, so the purge leaves both retries in the retry topic.
		for _, i := range []int{1, 0} {
			f.lane.hide(taken[i], 0)
			time.Sleep(time.Second)
		}
		f.success(protocol.PurgeTopic, request)
		f.baseReadsRetries("*")
		f.deleteLane()
		time.Sleep(3 * time.Second)
		f.pulls(f.base, protocol.RetryTopic(f.base.groupName), "c-kept")
	})
}

func TestPurgeWithDeliveryToAll(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		p := start(t).popper(deliverToAll)
		behind, holding, failing := p.begins("a@1"), p.begins("b@1"), p.begins("c@1")
		p.sends("purged")
		holding.hide(holding.gets("purged")[0], 2000)
		failing.hide(failing.gets("purged")[0], 1)
		time.Sleep(time.Second)
		request := p.planPurge(p.topicName)
		p.sends("kept")
		p.success(protocol.PurgeTopic, request)
		p.hasLag(1)
		for _, member := range []*popper{behind, holding, failing} {
			member.ack(member.gets("kept")...)
			member.gets("")
		}
		p.hasLag(0)
	})
}
