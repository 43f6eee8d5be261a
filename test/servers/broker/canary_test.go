// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package broker_test

import (
	"maps"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/broker"
	"github.com/goddard-mq/goddard/internal/broker/brokerconfig"
	"github.com/goddard-mq/goddard/internal/cluster/dataformat"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/testcluster/virtual"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// family is a group and its consumer lane, which consume one queue.
type family struct {
	*running
	base, lane *popper
	orderly    bool
}

func (r *running) family(orderly bool) *family {
	base := r.popper(func(c *protocol.SubscriptionGroupConfig) { c.ConsumeMessageOrderly = orderly })
	base.options = ext{"order": orderly}
	lane := &popper{r, base.topicName, name("lane"), ext{"order": orderly, "initMode": protocol.PopFromMax}}
	return &family{r, base, lane, orderly}
}

func (f *family) at(r *running) *family { return &family{r, f.base.at(r), f.lane.at(r), f.orderly} }

// tryDefine creates or changes the lane. By default, the lane takes env=canary and never falls back.
func (f *family) tryDefine(changes map[string]string) answer {
	c := protocol.NewSubscriptionGroupConfig(f.lane.groupName)
	c.ConsumeMessageOrderly = f.orderly
	c.Attributes = map[string]string{}
	if !f.Probe().Groups.Exists(c.GroupName) {
		c.Attributes = map[string]string{
			"+lane.of":       f.base.groupName,
			"+lane.filter":   "env = 'canary'",
			"+lane.fallback": "never",
		}
	}
	maps.Copy(c.Attributes, changes)
	return f.call(protocol.UpdateAndCreateSubscriptionGroup, nil, javajson.Marshal(c, javajson.Bare)...)
}

func (f *family) define(changes map[string]string) {
	f.Helper()
	if a := f.tryDefine(changes); a.Code != protocol.Success {
		f.Fatalf("define the lane: %s", a.Remark)
	}
}

func (f *family) tryDelete(group string) answer {
	return f.call(protocol.DeleteSubscriptionGroup, ext{"groupName": group, "cleanOffset": true})
}

// deleteLane deletes the lane and then its retry topic, as mqadmin does.
func (f *family) deleteLane() {
	f.Helper()
	if a := f.tryDelete(f.lane.groupName); a.Code != protocol.Success {
		f.Fatalf("delete the lane: %s", a.Remark)
	}
	f.success(protocol.DeleteTopicInBroker, ext{"topic": protocol.RetryTopic(f.lane.groupName)})
}

// sends sends messages. Those whose body begins with c have env=canary.
func (f *family) sends(bodies string) {
	f.Helper()
	for body := range strings.FieldsSeq(bodies) {
		properties := "UNIQ_KEY=" + body + " TAGS=" + body
		if body[0] == 'c' {
			properties += " env=canary"
		}
		f.send(f.base.topicName, body, props(properties))
	}
}

// pulls checks the messages that a group gets if it pulls a topic from the beginning.
func (f *family) pulls(p *popper, topic, want string) {
	f.Helper()
	if got := f.pull(topic, p.groupName, 0, nil).bodies(); got != want {
		f.Errorf("group %s pulls %q from %s, want %q", p.groupName, got, topic, want)
	}
}

func (f *family) lag(p *popper) (lag int64) {
	f.Helper()
	var stats protocol.ConsumeStats
	a := f.success(protocol.GetConsumeStats, ext{"consumerGroup": p.groupName})
	f.noError(javajson.Unmarshal(a.Body, &stats))
	for _, w := range stats.OffsetTable {
		lag += w.Lag()
	}
	return lag
}

func (f *family) refused(a answer, want string) {
	f.Helper()
	if a.Code == protocol.Success || !strings.Contains(a.Remark, want) {
		f.Errorf("response %d %q, want a refusal with %q", a.Code, a.Remark, want)
	}
}

func TestLaneDividesPulledMessages(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		f := start(t).family(false)
		topic := f.base.topicName
		f.sends("c0 a0")
		f.define(nil)
		f.sends("c1 a1")
		f.define(map[string]string{"+lane.filter": "TAGS = 'a2'"})
		f.sends("c2 a2")
		query := ext{"consumerGroup": f.lane.groupName, "topic": topic, "queueId": 0}
		if got := f.success(protocol.QueryConsumerOffset, query).ext("offset"); got != "2" {
			t.Errorf("the lane starts at %s, want 2", got)
		}
		for range 2 {
			f.pulls(f.base, topic, "c0 a0 a1 c2")
			f.pulls(f.lane, topic, "c1 a2")
			f.stop()
			f = f.at(startWith(t, f.cfg))
			time.Sleep(time.Second)
		}
		f.Probe().Offsets.Commit(topic, f.base.groupName, 0, 0)
		time.Sleep(2 * time.Second)
		if base, lane := f.lag(f.base), f.lag(f.lane); base != 4 || lane != 2 {
			t.Errorf("the lag is %d at the base and %d at the lane, want 4 and 2", base, lane)
		}
	})
}

func TestGroupCheckCountsEachMessageAtItsGroup(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		f := start(t, func(c *broker.Config) {
			c.Groups.Check = brokerconfig.CheckConfig{Every: time.Second, Unconsumed: 3 * time.Second, Stuck: 3 * time.Second}
		}).family(false)
		topic, base, lane := f.base.topicName, f.base.groupName, f.lane.groupName
		f.define(nil)
		for _, group := range []string{base, lane} {
			f.join(f.dial(nil), "member-of-"+group, group, protocol.Clustering, subscription(t, topic, "*", 1))
		}
		f.sends("c1 a1 a2")
		time.Sleep(10 * time.Second)
		for group, waiting := range map[string]int64{base: 2, lane: 1} {
			var got protocol.GroupCheck
			f.success(protocol.CheckConsumerGroups, ext{"group": group}).decode(&got)
			if l := got.Faults; len(l) != 1 || l[0].Kind != protocol.FaultUnconsumedQueue || l[0].Waiting != waiting {
				t.Errorf("faults of %s: %+v, want %d unconsumed messages", group, l, waiting)
			}
			if l := got.Lanes; len(l) != 1 || l[0].Lane != lane || l[0].Base != base || l[0].State != protocol.LaneActive {
				t.Errorf("lanes of %s: %+v", group, l)
			}
		}

		f.Probe().Offsets.Commit(topic, lane, 0, 1)
		time.Sleep(10 * time.Second)
		if faults := f.faults(lane); len(faults) > 0 {
			t.Errorf("only messages of the base wait, but the lane has the faults %+v", faults)
		}
	})
}

func TestDeletedLaneReturnsPoppedMessages(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		f := start(t).family(false)
		f.base.gets("")
		f.define(nil)
		f.sends("c-flight c-acked c-retried a")
		taken := f.lane.gets("c-flight c-acked c-retried")
		f.lane.ack(taken[1])
		f.lane.hide(taken[2], 0)
		time.Sleep(time.Second)
		f.sends("c-unread")
		f.base.ack(f.base.gets("a")...)
		f.base.gets("") // the base passes c-unread
		f.deleteLane()
		time.Sleep(3 * time.Second)
		returned := f.base.take(ext{"pollTime": 5000})
		attempts := map[string]int32{}
		for _, m := range returned {
			attempts[string(m.Body)] = m.ReconsumeTimes
		}
		want := map[string]int32{"c-unread": 0, "c-retried": 1, "c-flight": 0}
		if len(returned) != len(want) || !maps.Equal(attempts, want) {
			t.Errorf("the base gets %q with the attempts %v, want %v", poppedBodies(returned), attempts, want)
		}
		f.base.ack(returned...)
		time.Sleep(3 * time.Second)
		f.base.gets("")
		if left := f.Probe().Offsets.TopicsOf(f.lane.groupName); len(left) > 0 || f.Probe().State.Pending()[protocol.PendingLanes] != 0 {
			t.Errorf("the lane still has offsets in %v, or work: %v", left, f.Probe().State.Pending())
		}
		f.refused(f.lane.try(nil), "does not exist") // it is not auto-created

		f.define(nil)
		f.sends("c-new")
		f.pulls(f.lane, f.base.topicName, "c-new")
		f.pulls(f.base, f.base.topicName, "a")
	})
}

// The message in flight passes through a retry topic of the lane, which is created after the lane's group is gone.
func TestDeletedLaneWithoutRetriesReturnsMessageInFlight(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		f := start(t).family(false)
		f.base.gets("")
		f.define(nil)
		f.sends("c")
		f.lane.gets("c")
		f.deleteLane()
		f.base.gets("c")
	})
}

func TestDeletedLaneReturnsDelayedRetries(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		f := start(t).family(false)
		topic, retries := f.base.topicName, protocol.RetryTopic(f.base.groupName)
		f.define(nil)
		f.sends("c-failed c-unread c-unwanted")
		failed := f.pull(topic, f.lane.groupName, 0, nil).records()[0]
		f.success(protocol.ConsumerSendMsgBack, ext{"group": f.lane.groupName, "offset": failed.PhysicalOffset, "delayLevel": 4})
		f.Probe().Offsets.Commit(topic, f.lane.groupName, 0, 1)
		f.baseReadsRetries("c-failed || c-unread")
		f.pulls(f.base, topic, "")
		f.deleteLane()
		time.Sleep(2 * time.Second)
		f.pulls(f.base, retries, "c-unread")
		time.Sleep(32 * time.Second)
		f.pulls(f.base, retries, "c-unread c-failed")
		if f.Probe().Topics.Exists(protocol.RetryTopic(f.lane.groupName)) {
			t.Error("the retry topic of the lane still exists")
		}
	})
}

func TestLaneFallsBackAndTakesOver(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		f := start(t).family(false)
		topic, retries := f.base.topicName, protocol.RetryTopic(f.base.groupName)
		f.Probe().Offsets.Commit(topic, f.base.groupName, 0, 0)
		f.define(map[string]string{"+lane.fallback": "10s"})
		var returned, direct []string
		for i := range 40 { // more periods than a family keeps
			n := strconv.Itoa(i)
			f.sends("c-left" + n)
			f.pull(topic, f.base.groupName, int64(2*i), nil) // the base passes the message
			f.pull(retries, f.base.groupName, 0, nil)
			time.Sleep(13 * time.Second)
			f.sends("c-after" + n)
			returned = append(returned, "c-left"+n)
			direct = append(direct, "c-after"+n)
			if i < 3 {
				f.pulls(f.base, retries, strings.Join(returned, " "))
				f.pulls(f.base, topic, strings.Join(direct, " "))
			}
			f.pulls(f.lane, topic, "") // the member is back
			time.Sleep(2 * time.Second)
		}
		f.sends("c-last")
		f.pulls(f.lane, topic, "c-last")
		periods := func() int { return f.Probe().Canary.Families().ByBase[f.base.groupName].Periods() }
		if periods() != 41 {
			t.Errorf("%d periods are left, although the base needs all 41", periods())
		}
		f.Probe().Offsets.Commit(topic, f.base.groupName, 0, 81)
		f.until("old periods are dropped", func() bool { return periods() == 32 })
		f.readable(retries, 0, 40)
	})
}

// The master saves the offset of a lane after the copies. A crash between the two steps must not repeat them.
func TestLaneReturnsOnceAlthoughItsProgressIsLost(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		f := start(t).family(false)
		topic, lane := f.base.topicName, f.lane.groupName
		f.Probe().Offsets.Commit(topic, f.base.groupName, 0, 0)
		f.define(map[string]string{"+lane.fallback": "5s"})
		f.sends("c1 c2")
		f.baseReadsRetries("*")
		f.pulls(f.base, topic, "")
		time.Sleep(8 * time.Second)
		row := *f.Probe().Subgroups.Get(lane)
		floor := f.Probe().Canary.Families().ByLane[lane].Lanes[lane].Floor
		row.Data = strings.Replace(row.Data, `"floor":`+strconv.FormatInt(floor, 10), `"floor":0`, 1)
		f.Probe().Offsets.Commit(topic, lane, 0, 0)
		f.noError(f.Probe().Subgroups.Put(row))
		f.stop()

		f = f.at(startWith(t, f.cfg))
		f.baseReadsRetries("*")
		f.lane.hasOffset(2)
		time.Sleep(3 * time.Second)
		f.pulls(f.base, protocol.RetryTopic(f.base.groupName), "c1 c2")
	})
}

// The previous release would ignore that a lane takes a new queue with its parent, so both sides could pass a message.
func TestGrowthBesideAShareWaitsForTheUpgrade(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		cfg := testConfig(t)
		upgrading(t, vfs.OS, cfg)
		r := startWith(t, cfg)
		r.Probe().Format.Finish(dataformat.V10)
		f := r.family(true)
		topic := f.base.topicName
		resize := func(queues int) answer {
			settings := ext{"order": true, "readQueueNums": queues, "writeQueueNums": queues}
			return f.call(protocol.UpdateAndCreateTopic, topicExt(topic, settings))
		}
		grows := func(queues int) {
			t.Helper()
			if a := resize(queues); a.Code != protocol.Success {
				t.Fatalf("%d queues: %s", queues, a.Remark)
			}
		}
		wantPhase := func(want protocol.GrowthPhase) {
			t.Helper()
			time.Sleep(3 * protocol.DefaultSettle)
			if got := f.Probe().Topics.Get(topic).Growth.Last().Phase; got != want {
				t.Fatalf("the growth is %q, want %q", got, want)
			}
		}
		grows(1)
		f.sends("c1")
		f.base.ack(f.base.gets("c1")...)
		grows(2)
		f.define(nil)
		time.Sleep(time.Second)
		f.define(map[string]string{"-lane.filter": "", "+lane.percent": "50"})
		wantPhase(protocol.GrowthSettling)
		f.define(map[string]string{"+lane.percent": "0"})
		wantPhase(protocol.GrowthDone)

		f.define(map[string]string{"+lane.percent": "50"})
		f.sends("c2")
		f.refused(resize(4), "the upgrade is not finished")
		if rows := f.Probe().Subgroups.All(); len(rows) != 1 || strings.Contains(rows[0].Data, "folds") {
			t.Fatalf("before the upgrade is finished, the lanes are %v", rows)
		}
		r.Probe().Format.Finish(dataformat.V11)
		grows(4)
		wantPhase(protocol.GrowthDone)
	})
}

func TestOrderlyLaneKeepsTheOrder(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		f := start(t).family(true)
		f.sends("c1")
		first := f.base.gets("c1")
		f.define(map[string]string{"+lane.fallback": "5s"})
		f.sends("c2")
		time.Sleep(time.Second)
		f.lane.gets("") // c1 is not finished
		f.refused(f.tryDefine(map[string]string{"+lane.filter": "a = 1"}), "is orderly")
		f.base.ack(first...)
		f.lane.ack(f.lane.gets("c2")...)

		f.sends("c3")
		time.Sleep(time.Second)
		f.base.gets("")
		time.Sleep(time.Minute)
		f.base.gets("")
		f.hasFault("consumes in order")
		f.refused(f.tryDelete(f.lane.groupName), "--drain")
		third := f.lane.gets("c3")
		f.define(map[string]string{"-lane.filter": "", "+lane.percent": "0"})
		f.sends("c4")
		time.Sleep(time.Second)
		f.base.gets("") // c3 is not finished
		f.refused(f.tryDelete(f.lane.groupName), "unread messages")
		f.lane.ack(third...)
		f.base.gets("c4")
		f.deleteLane()
	})
}

func TestInvalidLanesAreRefused(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		f := start(t).family(false)
		other := func(change func(*protocol.SubscriptionGroupConfig)) map[string]string {
			return map[string]string{"+lane.of": f.group(change)}
		}
		for want, changes := range map[string]map[string]string{
			"does not exist":     {"+lane.of": "nobody"},
			"is a lane itself":   {"+lane.of": f.lane.groupName},
			"belongs to the":     {"+lane.of": protocol.GroupTools},
			"no valid SQL92":     {"+lane.filter": "env = "},
			"at most 1024 bytes": {"+lane.filter": "a = '" + strings.Repeat("x", 1024) + "'"},
			"too expensive":      {"+lane.filter": strings.Repeat("a = 1 OR ", 50) + "a = 2"},
			"needs either":       {"+lane.percent": "5"},
			"from 0 to 100":      {"+lane.percent": "101"},
			"at least 1s":        {"+lane.fallback": "0"},
			"must be orderly":    other(func(c *protocol.SubscriptionGroupConfig) { c.ConsumeMessageOrderly = true }),
			"to all members": other(func(c *protocol.SubscriptionGroupConfig) {
				c.Attributes = map[string]string{"+deliver.to": "all"}
			}),
			"no retry queue": other(func(c *protocol.SubscriptionGroupConfig) { c.RetryQueueNums = 0 }),
		} {
			f.refused(f.tryDefine(changes), want)
		}
		for range 8 {
			f.lane.groupName = name("lane")
			f.define(nil)
		}
		f.refused(f.tryDefine(map[string]string{"-lane.of": ""}), "delete the lane instead")
		f.refused(f.tryDelete(f.base.groupName), "has lanes")
		f.lane.groupName = name("lane")
		f.refused(f.tryDefine(nil), "at most 8 lanes")
	})
}

func TestLanesBroadcastingAndPausingWaitForTheFinishedUpgrade(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		f := start(t).family(false)
		f.sends("a")
		f.stop()
		config := filepath.Join(f.cfg.Store.Root, "config")
		f.noError(os.WriteFile(filepath.Join(config, "upgrade.json"), []byte(`{"finishedFormat":4}`), 0o600))
		f.noError(os.Remove(filepath.Join(f.cfg.Store.Root, "inventory")))
		f = f.at(startWith(t, f.cfg))
		f.refused(f.tryDefine(nil), "goddard cluster upgrade finish")
		if _, err := os.Stat(filepath.Join(config, "subgroups.json")); err == nil || f.Probe().Groups.Exists(f.lane.groupName) {
			t.Error("the refused lane has left its group or a file")
		}

		toAll := protocol.NewSubscriptionGroupConfig(f.base.groupName)
		deliverToAll(toAll)
		body := javajson.Marshal(toAll, javajson.Bare)
		f.refused(f.call(protocol.UpdateAndCreateSubscriptionGroup, nil, body...), "goddard cluster upgrade finish")
		pause := ext{"group": f.base.groupName, "member": "laptop"}
		f.refused(f.call(protocol.PauseMember, pause), "goddard cluster upgrade finish")
		if base := f.Probe().Groups.Get(f.base.groupName); base.DeliversToAll() || base.HasPausedMembers() {
			t.Errorf("the refused changes have left the attributes %v", base.Attributes)
		}
	})
}
