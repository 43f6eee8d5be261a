// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package broker_test

import (
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/access/auth"
	"github.com/goddard-mq/goddard/internal/access/router"
	"github.com/goddard-mq/goddard/internal/broker"
	"github.com/goddard-mq/goddard/internal/cluster/dataformat"
	"github.com/goddard-mq/goddard/internal/disk/faultfs"
	"github.com/goddard-mq/goddard/internal/disk/statefile"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/testcluster/virtual"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/transport/signing"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// upgrading makes a broker start on the directory of an earlier run, so its upgrade is not finished, and nothing moves.
func upgrading(t testing.TB, fsys vfs.FS, cfg broker.Config) {
	t.Helper()
	dir := filepath.Join(cfg.Store.Root, "config")
	const topics = `{"topicConfigTable":{},"dataVersion":{"counter":1,"timestamp":1}}`
	if err := vfs.CreateDir(fsys, dir); err != nil {
		t.Fatal(err)
	}
	if err := statefile.Write(fsys, filepath.Join(dir, "topics.json"), []byte(topics)); err != nil {
		t.Fatal(err)
	}
	if err := dataformat.Mark(fsys, cfg.Store.Root, dataformat.Reversible); err != nil {
		t.Fatal(err)
	}
}

// filling is a broker with the default holds, on a disk that holds about 400 messages of filling.produce.
type filling struct {
	*running
	clock *clock
	moves bool
}

// diskFull is a number of messages that exceeds the disk.
const diskFull = 500

func startFilling(t *testing.T, unfinished bool, change ...func(*broker.Deps)) *filling {
	cfg := testConfig(t, holding, lightQueues, func(c *broker.Config) {
		c.Store.Index.Slots = 100
		c.Store.Index.Entries = 1000
		c.Store.Files.AheadBytes = 4096
	})
	disk := faultfs.NewDisk()
	disk.SetCapacity(4 << 20)
	if unfinished {
		upgrading(t, disk, cfg)
	}
	f := &filling{clock: newClock(), moves: !unfinished}
	f.running = startWith(t, cfg, append(change, f.clock.set, func(d *broker.Deps) { d.FS = disk })...)
	return f
}

// withEachKindOfHold runs a test where messages move, and for both reasons why they cannot.
func withEachKindOfHold(t *testing.T, test func(f *filling)) {
	t.Parallel()
	virtual.Run(t, "messages move", func(t *testing.T) { test(startFilling(t, false)) })
	virtual.Run(t, "the upgrade is unfinished", func(t *testing.T) { test(startFilling(t, true)) })
	virtual.Run(t, "a Java slave follows", func(t *testing.T) {
		f := startFilling(t, false)
		_, err := f.Probe().Format.Admit("192.0.2.1:10912", dataformat.Base)
		f.noError(err)
		f.moves = false
		test(f)
	})
}

// produce offers messages of 10 kB at a pace that cleaning can follow, and calls consume after each. It returns the
// remark of a refusal that lasts for 10 s, or "".
func (f *filling) produce(topic string, count int, pairs string, consume func()) (refusal string) {
	f.Helper()
	body := strings.Repeat("x", 10_000)
	for range count {
		for began := time.Now(); ; {
			a := f.trySend(topic, body, props(pairs))
			time.Sleep(100 * time.Millisecond)
			if consume != nil {
				consume()
			}
			if a.Code == protocol.Success {
				break
			}
			if a.Code != protocol.ServiceNotAvailable {
				f.Fatalf("a send has failed: %d %s", a.Code, a.Remark)
			}
			if time.Since(began) > 10*time.Second {
				return a.Remark
			}
		}
	}
	return ""
}

func (f *filling) accepts(topic string, count int, pairs string, consume func()) {
	f.Helper()
	if refusal := f.produce(topic, count, pairs, consume); refusal != "" {
		f.Fatalf("sends are refused: %s", refusal)
	}
}

// refuses fills the disk, and checks that the refusal names a group and the remedy.
func (f *filling) refuses(topic, group, pairs string, consume func()) {
	f.Helper()
	refusal := f.produce(topic, diskFull, pairs, consume)
	named := strings.Contains(refusal, group) && strings.Contains(refusal, "'goddard offset release "+topic+"'")
	if !named || protocol.ErrTopicFull.In(refusal) != f.moves {
		f.Fatalf("the refusal is %q", refusal)
	}
}

func (r *running) holdsOf(topic string) (holds protocol.LogHolds) {
	r.Helper()
	r.success(protocol.GetLogHolds, ext{"topic": topic}).decode(&holds)
	return holds
}

// keepsJoining returns a function that sends the heartbeat of one client.
func (r *running) keepsJoining(group string, model protocol.MessageModel, topic, expression string) func() {
	conn := r.dial(nil)
	return func() { r.join(conn, "app@1", group, model, subscription(r, topic, expression, 1)) }
}

func TestBacklogStopsOnlyNewMessagesOfItsTopic(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		f := startFilling(t, false)
		topic, group := f.stoppedGroup()
		pending := f.sendHalf(topic, "producers", "committed", "UNIQ_KEY=K1")
		f.send(topic, "due", props("TIMER_DELAY_SEC=200"))
		f.refuses(topic, group, "", nil)
		end := f.end(topic)

		for kind, more := range map[string]ext{
			"single":   nil,
			"delayed":  props("DELAY=1"),
			"timed":    props("TIMER_DELAY_SEC=5"),
			"imported": props("CLUSTER=" + protocol.ResendAlways),
			"resent":   props("CLUSTER=" + protocol.ResendAlways + " " + message.PropDLQOriginID + "=K2"),
			"half":     {"f": message.TransactionPrepared, "i": string(propertyText("TRAN_MSG=true PGROUP=producers"))},
		} {
			if a := f.trySend(topic, "m", more); a.Code != protocol.ServiceNotAvailable || !protocol.ErrTopicFull.In(a.Remark) {
				t.Errorf("a %s message gets %d %s", kind, a.Code, a.Remark)
			}
		}
		if a := f.call(protocol.SendBatchMessage, sendExt(topic, ext{"m": true}), letters("ab")...); a.Code != protocol.ServiceNotAvailable {
			t.Errorf("a batch gets %d %s", a.Code, a.Remark)
		}
		if got := f.sendMerged(topic, part(0, "m", ""))[0]; got.Code != protocol.ServiceNotAvailable {
			t.Errorf("a merged send gets %+v", got)
		}
		f.noError(f.Probe().Store.Writable())
		f.untilSeries("goddard_broker_topic_refused", "topic", map[string]float64{"topic=" + topic: 1})
		holds := f.holdsOf(topic)
		if h := holds.Holds[0]; !holds.Refused || !h.Large || h.Percent != 100 || h.Bytes < 2<<20 || h.Bytes > 4<<20 {
			t.Errorf("the holds are %+v", holds)
		}

		f.endTransaction(pending, commit, nil).is(protocol.Success, "")
		f.send(protocol.RetryTopic(group), "retried", nil)
		f.accepts(f.topic(), diskFull/2, "", nil)
		time.Sleep(200 * time.Second)
		if first, next := f.Probe().Store.QueueRange(topic, 0); first > 1 || next != end+2 {
			t.Errorf("the queue has the offsets %d to %d, want 1 to %d", first, next, end+2)
		}
		if moved := f.series("goddard_broker_segment_written_bytes_total", "source")["source=log"]; moved < 2<<20 {
			t.Errorf("%v bytes have moved", moved)
		}
		f.commit(topic, group, 0, f.end(topic))
		f.accepts(topic, 1, "", nil)
	})
}

func TestLiteTopicIsRefusedWithItsParent(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		f := startFilling(t, false)
		parent, group := f.stoppedGroup(func(c *protocol.TopicConfig) { c.Attributes = map[string]string{"message.type": "LITE"} })
		f.refuses(parent, group, message.PropLiteTopic+"=a", nil)
		if a := f.trySend(parent, "m", props(message.PropLiteTopic+"=b")); a.Code != protocol.ServiceNotAvailable {
			t.Errorf("another lite topic gets %d %s", a.Code, a.Remark)
		}
	})
}

func TestAbandonedGroupStopsNoProducer(t *testing.T) {
	withEachKindOfHold(t, func(f *filling) {
		topic, group := f.stoppedGroup()
		f.clock.pass(4 * oneDay)
		time.Sleep(2 * time.Minute)
		f.accepts(topic, 2*diskFull, "", nil)
		if h := f.holdsOf(topic).Holds[0]; h.State != protocol.HoldAbandoned || h.Percent != 0 || h.Large {
			f.Errorf("the hold is %+v", h)
		}
		join := f.keepsJoining(group, protocol.Clustering, topic, "*")
		join()
		time.Sleep(5 * time.Second)
		_, returned := f.Probe().Store.QueueRange(topic, 0)
		f.accepts(topic, diskFull/2, "", join)
		f.hasLost(group, protocol.LostByDisk)
		f.refuses(topic, group, "", join)
		if first, _ := f.Probe().Store.QueueRange(topic, 0); first > returned {
			f.Errorf("the group has lost the offsets %d to %d, which are newer than its return", returned, first)
		}
	})
}

func TestGroupThatBroadcastsNowHoldsNothing(t *testing.T) {
	withEachKindOfHold(t, func(f *filling) {
		topic, group := f.stoppedGroup()
		f.accepts(topic, diskFull, "", f.keepsJoining(group, protocol.Broadcasting, topic, "*"))
	})
}

func TestRareTagHoldsOnlyWhatWasDelivered(t *testing.T) {
	withEachKindOfHold(t, func(f *filling) {
		topic, group := f.topic(), f.group()
		f.commit(topic, group, 0, 0)
		join := f.keepsJoining(group, protocol.Clustering, topic, "refund")
		var next int64
		pull := func() {
			join()
			var err error
			next, err = strconv.ParseInt(f.pull(topic, group, next, ext{"subscription": "refund"}).ext("nextBeginOffset"), 10, 64)
			f.noError(err)
		}
		f.accepts(topic, diskFull, "TAGS=paid", pull)
		delivered := f.end(topic)
		f.accepts(topic, 1, "TAGS=refund", pull)
		f.refuses(topic, group, "TAGS=paid", pull)
		if first, _ := f.Probe().Store.QueueRange(topic, 0); first > delivered {
			f.Errorf("the queue begins at %d, after the uncommitted message %d", first, delivered)
		}
		f.commit(topic, group, 0, delivered+1)
		f.accepts(topic, diskFull, "TAGS=paid", pull)
	})
}

// Such a group needs the data format in which messages move.
func TestHoldOfADepartedMemberCanBeEnded(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		f := startFilling(t, false)
		p := f.popper(deliverToAll)
		present, _ := p.begins("a@1"), p.begins("b@1")
		consume := func() { present.ack(present.take(nil)...) }
		f.refuses(p.topicName, p.groupName, "", consume)
		time.Sleep(time.Minute)
		consume()
		if h := f.holdsOf(p.topicName).Holds[0]; h.State != protocol.HoldDeparted || !h.Large {
			f.Fatalf("the hold is %+v", h)
		}
		var got protocol.DeletedOffsets
		f.success(protocol.DeleteDepartedOffsets, ext{"group": p.groupName, "topic": p.topicName}).decode(&got)
		if !got.Found || got.Unread != f.end(p.topicName) {
			f.Errorf("the result is %+v", got)
		}
		f.accepts(p.topicName, diskFull, "", consume)
		p.sends("kept")
		f.success(protocol.DeleteDepartedOffsets, ext{"group": p.groupName, "topic": p.topicName})
		present.gets("kept")
	})
}

func TestSmallBacklogShowsItsOwnSize(t *testing.T) {
	withEachKindOfHold(t, func(f *filling) {
		topic, group := f.stoppedGroup()
		refusal := f.produce(f.topic(), diskFull, "", nil)
		h := f.holdsOf(topic).Holds[0]
		if h.Bytes == 0 || h.Bytes > 2000 || h.Oldest == 0 || (h.LogBytes == h.Bytes) != f.moves || (refusal == "") != f.moves {
			f.Errorf("the hold is %+v, and the refusal %q", h, refusal)
		}
		f.untilSeries("goddard_broker_backlog_bytes", "consumer_group", map[string]float64{"consumer_group=" + group: float64(h.Bytes)})
	})
}

func TestRefusalsNameOnlyWhatTheUserMaySee(t *testing.T) {
	t.Parallel()
	for situation, unfinished := range map[string]bool{"one topic is refused": false, "all sends are refused": true} {
		virtual.Run(t, situation, func(t *testing.T) {
			guard := auth.NewGuard(auth.Config{})
			guard.SetUsers([]auth.User{
				{Name: "admin", Keys: []auth.Key{{Secret: "key-of-admin"}}, Role: auth.Admin},
				{Name: "team", Keys: []auth.Key{{Secret: "key-of-team"}}, Entries: auth.ConfinedEntries("test", auth.Operator)},
				{Name: "producer", Keys: []auth.Key{{Secret: "key-of-producer"}}, Entries: []auth.Entry{
					{Actions: auth.Pub, Resource: auth.Resource{Kind: auth.Topic, Name: "test%orders"}},
				}},
			})
			f := startFilling(t, unfinished, func(d *broker.Deps) { d.Gate.Guard = guard })
			as := func(user string, code int32, e ext, body string) answer {
				sign := router.Signer(signing.Credentials{AccessKey: user, SecretKey: "key-of-" + user})
				return f.callAt(f.addr, sign(&remoting.Command{Code: code, Fields: e.fields(), Body: []byte(body)}))
			}
			send := func(user, topic, body string) answer {
				return as(user, protocol.SendMessageV2, sendExt(topic, nil), body)
			}
			topic := f.topic(func(c *protocol.TopicConfig) { c.TopicName = "test%orders" })
			plain := f.topic()
			for _, group := range []string{"test%billing", "prod%fraud"} {
				f.group(func(c *protocol.SubscriptionGroupConfig) { c.GroupName = group })
				f.Probe().Offsets.Commit(topic, group, 0, 0)
			}
			for range diskFull {
				send("admin", topic, strings.Repeat("x", 10_000))
				time.Sleep(100 * time.Millisecond)
			}
			check := func(what, text string, own, foreign bool) {
				if strings.Contains(text, "test%billing") != own || strings.Contains(text, "prod%fraud") != foreign {
					t.Errorf("%s: %s", what, text)
				}
			}
			for user, own := range map[string]bool{"team": true, "producer": false} {
				a := send(user, topic, "m")
				if check("the refusal for "+user, a.Remark, own, false); a.Code != protocol.ServiceNotAvailable {
					t.Errorf("the send of %s has the code %d", user, a.Code)
				}
			}
			check("the refusal outside of namespaces", send("admin", plain, "m").Remark, unfinished, unfinished)
			for _, code := range []int32{protocol.GetLogHolds, protocol.QueryTopicConsumeByWho} {
				check(protocol.CodeName(code)+" for the team", string(as("team", code, ext{"topic": topic}, "").Body), true, false)
				check(protocol.CodeName(code)+" for the admin", string(as("admin", code, ext{"topic": topic}, "").Body), true, true)
			}
			var list protocol.GroupList
			if as("team", protocol.QueryTopicConsumeByWho, ext{"topic": topic}, "").decode(&list); !list.Incomplete {
				t.Error("the list of groups passes for complete")
			}
		})
	}
}
