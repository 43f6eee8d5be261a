// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package admin_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/goddard-mq/goddard/client"
	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/groupadmin"
	"github.com/goddard-mq/goddard/internal/admin/messageadmin"
	"github.com/goddard-mq/goddard/internal/admin/topicadmin"
	"github.com/goddard-mq/goddard/internal/broker"
	"github.com/goddard-mq/goddard/internal/testcluster"
	"github.com/goddard-mq/goddard/internal/testcluster/testrun"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// graves is a cluster with a topic T and a group G that has dead letters.
type graves struct {
	*testing.T
	*admin.Conn
	cluster *testcluster.Cluster
}

func newGraves(t *testing.T, brokers int, change ...func(*broker.Config)) *graves {
	t.Helper()
	cluster := testcluster.Config{Brokers: brokers}
	if len(change) > 0 {
		cluster.Broker = change[0]
	}
	c := testcluster.Start(t, cluster)
	g := &graves{T: t, Conn: open(t, c.NameServerText()), cluster: c}
	cfg := protocol.NewTopicConfig("T")
	cfg.ReadQueueNums, cfg.WriteQueueNums = 2, 2
	if _, err := topicadmin.SetTopic(t.Context(), g.Conn, admin.Target{}, cfg); err != nil {
		t.Fatal(err)
	}
	if _, err := groupadmin.SetGroup(t.Context(), g.Conn, admin.Target{}, protocol.NewSubscriptionGroupConfig("G")); err != nil {
		t.Fatal(err)
	}
	return g
}

// bury returns a new dead letter at a broker, as a consumer does that sends a message to the retry topic too often.
func (g *graves) bury(at int, body string, properties map[string]string) {
	g.Helper()
	p := map[string]string{
		"UNIQ_KEY": "id-" + body, "RETRY_TOPIC": "T", "ORIGIN_MESSAGE_ID": "7F000001000028A00000000000000042", "TAGS": "A", "KEYS": "k1 k2",
		"own": "1", "RECONSUME_TIME": "17", "MAX_RECONSUME_TIMES": "16", "DELAY": "18", "REAL_TOPIC": "%RETRY%G", "REAL_QID": "0",
		"__FAILURE_REASON": "no such customer", "WAIT": "false", "TRAN_MSG": "false", "TIMER_OUT_MS": "7",
	}
	maps.Copy(p, properties)
	maps.DeleteFunc(p, func(_, value string) bool { return value == "" })
	body2, flag := []byte(body), int32(0)
	if strings.HasPrefix(body, "packed") {
		packed, err := message.Compress([]byte(body), message.CompressionZlib)
		if err != nil {
			g.Fatal(err)
		}
		body2, flag = packed, message.FlagCompressed|message.CompressionZlib
	}
	_, err := g.Ask(g.Context(), g.cluster.Brokers[at].Addr, &remoting.Command{Code: protocol.SendMessageV2, Body: body2,
		Header: &protocol.SendRequest{
			ProducerGroup: []byte("P"), Topic: []byte("%RETRY%G"), DefaultTopic: []byte("TBW102"), DefaultTopicQueueNums: 1, SysFlag: flag,
			Flag: 7, BornTimestamp: 1_700_000_000_000, ReconsumeTimes: 17, MaxReconsumeTimes: 16, HasMaxReconsumeTimes: true,
			Properties: message.AppendProperties(nil, p),
		}})
	if err != nil {
		g.Fatal(err)
	}
}

// dead returns the dead letters of G once there are so many.
func (g *graves) dead(n int64) *groupadmin.DeadLetters {
	g.Helper()
	var d *groupadmin.DeadLetters
	var err error
	reached := testrun.Poll(testrun.Patience, func() bool {
		d, err = groupadmin.ReadDeadLetters(g.Context(), g.Conn, admin.Target{}, "G")
		return err == nil && d.Count() == n
	})
	if !reached {
		g.Fatalf("%+v, %v; want %d dead letters", d, err, n)
	}
	return d
}

func (g *graves) job(d *groupadmin.DeadLetters, sel messageadmin.Selection) *messageadmin.ResendJob {
	g.Helper()
	spans, err := messageadmin.Narrow(g.Context(), g.Conn, d, &sel)
	if err != nil {
		g.Fatal(err)
	}
	return &messageadmin.ResendJob{Group: "G", Spans: spans, Choice: sel}
}

// all reads a whole topic, which all brokers have.
func (g *graves) all(topic string) []*messageadmin.Stored {
	g.Helper()
	testrun.Eventually(g, "all brokers have registered "+topic, func() bool { // name servers are told beside the use of a topic
		route, err := g.TopicRoute(g.Context(), topic)
		return err == nil && len(route.BrokerDatas) == len(g.cluster.Brokers)
	})
	spans, err := topicadmin.Spans(g.Context(), g.Conn, admin.Target{}, topic)
	if err != nil {
		g.Fatal(err)
	}
	var all []*messageadmin.Stored
	for _, s := range spans {
		for m, err := range messageadmin.Messages(g.Context(), g.Conn, s) {
			if err != nil {
				g.Fatal(err)
			}
			all = append(all, m)
		}
	}
	return all
}

func contents(all []*messageadmin.Stored) []string {
	var texts []string
	for _, m := range all {
		body, err := m.Content()
		if err != nil {
			texts = append(texts, err.Error())
			continue
		}
		texts = append(texts, string(body))
	}
	return texts
}

func TestDeadLettersAreCounted(t *testing.T) {
	t.Parallel()
	g := newGraves(t, 2)
	if d := g.dead(0); len(d.Spans) != 0 {
		t.Errorf("%+v", d)
	}
	if all, err := groupadmin.AllDeadLetters(t.Context(), g.Conn, admin.Target{}); err != nil || len(all) != 0 {
		t.Errorf("%v, %v; want none", all, err)
	}
	if _, err := groupadmin.ReadDeadLetters(t.Context(), g.Conn, admin.Target{}, "nobody"); !errors.Is(err, groupadmin.ErrNoGroup) {
		t.Errorf("a group that is not there: %v", err)
	}
	before := time.Now().Add(-time.Second)
	g.bury(0, "one", nil)
	g.bury(0, "two", nil)
	g.bury(1, "three", nil)
	g.dead(3)
	all, err := groupadmin.AllDeadLetters(t.Context(), g.Conn, admin.Target{})
	if err != nil || len(all) != 1 || all[0].Group != "G" || all[0].Count() != 3 {
		t.Fatalf("%+v, %v", all, err)
	}
	var counts []string
	for _, s := range all[0].Spans {
		counts = append(counts, fmt.Sprintf("%s %d", s.At(s.First), s.Count()))
		if s.Oldest.Before(before) || s.Newest.Before(s.Oldest) || s.Newest.After(time.Now().Add(time.Second)) {
			t.Errorf("%s to %s", s.Oldest, s.Newest)
		}
	}
	if want := []string{"broker-a:0@0 2", "broker-b:0@0 1"}; !slices.Equal(counts, want) {
		t.Errorf("%v, want %v", counts, want)
	}
	if one, err := groupadmin.AllDeadLetters(t.Context(), g.Conn, admin.Target{Broker: "broker-b"}); err != nil || len(one) != 1 || one[0].Count() != 1 {
		t.Errorf("at one broker %+v, %v", one, err)
	}
}

func TestDeadLettersAreChosen(t *testing.T) {
	t.Parallel()
	g := newGraves(t, 2)
	for i := range 70 { // more than one pull
		g.bury(0, fmt.Sprintf("a%02d", i), map[string]string{"ORIGIN_MESSAGE_ID": fmt.Sprintf("origin-%d", i)})
	}
	g.bury(1, "b00", nil)
	d := g.dead(71)
	middle := g.all("%DLQ%G")[35]
	isEven := func(p topicadmin.Place) bool { return p.Offset%2 == 0 }
	for _, test := range []struct {
		situation   string
		sel         messageadmin.Selection
		first, last string
		count       int
		err         string
	}{
		{"all", messageadmin.Selection{}, "a00", "b00", 71, ""},
		{"single ones", messageadmin.Selection{Only: []topicadmin.Place{{Broker: "broker-b", QueueID: 0, Offset: 0}, {Broker: "broker-a", QueueID: 0, Offset: 69}}}, "b00", "a69", 2, ""},
		{"from a place on", messageadmin.Selection{From: []topicadmin.Place{{Broker: "broker-a", QueueID: 0, Offset: 60}}}, "a60", "a69", 10, ""},
		{"from the end on", messageadmin.Selection{From: []topicadmin.Place{{Broker: "broker-a", QueueID: 0, Offset: 70}}}, "", "", 0, ""},
		{"by id", messageadmin.Selection{ID: "id-a07"}, "a07", "a07", 1, ""},
		{"by the id of its place", messageadmin.Selection{ID: middle.OffsetID()}, "a35", "a35", 1, ""},
		{"by the id of its first place", messageadmin.Selection{ID: "origin-8"}, "a08", "a08", 1, ""},
		{"by an id that is not there", messageadmin.Selection{ID: "x"}, "", "", 0, ""},
		{"by text", messageadmin.Selection{Text: "00"}, "a00", "b00", 2, ""},
		{"by reason and text", messageadmin.Selection{Reason: "customer", Text: "a1"}, "a10", "a19", 10, ""},
		{"by another reason", messageadmin.Selection{Reason: "timeout"}, "", "", 0, ""},
		{"not skipped", messageadmin.Selection{Skip: isEven}, "a01", "a69", 35, ""},
		{"since long ago", messageadmin.Selection{Since: middle.StoredAt().Add(-time.Hour)}, "a00", "b00", 71, ""},
		{"since tomorrow", messageadmin.Selection{Since: middle.StoredAt().Add(24 * time.Hour)}, "", "", 0, ""},
		{"until an hour ago", messageadmin.Selection{Until: middle.StoredAt().Add(-time.Hour)}, "", "", 0, ""},
		{"until tomorrow", messageadmin.Selection{Until: middle.StoredAt().Add(24 * time.Hour)}, "a00", "b00", 71, ""},
		{"a place that is not there", messageadmin.Selection{Only: []topicadmin.Place{{Broker: "broker-a", QueueID: 0, Offset: 70}}}, "", "", 0, "there is no dead letter broker-a:0@70: queue broker-a:0 has 0 to 69"},
		{"a queue that is not there", messageadmin.Selection{From: []topicadmin.Place{{Broker: "broker-a", QueueID: 1, Offset: 0}}}, "", "", 0, "broker-a:1@0: group G has no such queue of dead letters: there are broker-a:0, broker-b:0"},
		{"a place without its broker", messageadmin.Selection{Only: []topicadmin.Place{{Broker: "", QueueID: 0, Offset: 3}}}, "", "", 0, "several brokers have dead letters of group G"},
	} {
		t.Run(test.situation, func(t *testing.T) {
			spans, err := messageadmin.Narrow(t.Context(), g.Conn, d, &test.sel)
			if test.err != "" {
				if err == nil || !strings.Contains(err.Error(), test.err) {
					t.Errorf("%v, want %q", err, test.err)
				}
				return
			}
			if err != nil {
				t.Fatal(err)
			}
			var found []*messageadmin.Stored
			for m, err := range test.sel.Messages(t.Context(), g.Conn, spans, nil) {
				if err != nil {
					t.Fatal(err)
				}
				found = append(found, m)
			}
			parts, err := test.sel.Exact(t.Context(), g.Conn, spans, nil)
			var places []topicadmin.Place
			for _, part := range parts {
				for offset := part.First; offset < part.End; offset++ {
					places = append(places, part.At(offset))
				}
			}
			isAt := func(m *messageadmin.Stored, p topicadmin.Place) bool { return m.Place() == p }
			if err != nil || !slices.EqualFunc(found, places, isAt) {
				t.Errorf("the exact spans have %v: %v", places, err)
			}
			got := contents(found)
			if len(got) != test.count || test.count > 0 && (got[0] != test.first || got[len(got)-1] != test.last) {
				t.Errorf("%d: %v; want %d from %s to %s", len(got), got, test.count, test.first, test.last)
			}
		})
	}
}

// What brokers before RocketMQ 4.9.2 make can be written only.
func TestDeadLettersThatMayNotBePulledAreRead(t *testing.T) {
	t.Parallel()
	g := newGraves(t, 1)
	for i := range 40 {
		g.bury(0, fmt.Sprintf("%02d", i), nil)
	}
	g.dead(40)
	cfg := protocol.NewTopicConfig("%DLQ%G")
	cfg.ReadQueueNums, cfg.WriteQueueNums, cfg.Perm = 1, 1, protocol.PermWrite
	if _, err := topicadmin.SetTopic(t.Context(), g.Conn, admin.Target{}, cfg); err != nil {
		t.Fatal(err)
	}
	if got := contents(g.all("%DLQ%G")); len(got) != 40 || got[0] != "00" || got[39] != "39" {
		t.Errorf("read %v", got)
	}
}

// What a copy says of itself, by either way.
func TestResentCopy(t *testing.T) {
	t.Parallel()
	for _, way := range []struct {
		situation, topic string
		toTopic          bool
		more             map[string]string
	}{
		{"to the topic", "T", true, nil},
		{"to the group", "%RETRY%G", false, map[string]string{"RETRY_TOPIC": "T", "ORIGIN_MESSAGE_ID": "id-packed and sealed"}},
	} {
		t.Run(way.situation, func(t *testing.T) {
			g := newGraves(t, 1)
			g.bury(0, "packed and sealed", map[string]string{"__SHARDINGKEY": "key", "CORRELATION_ID": "c"})
			job := g.job(g.dead(1), messageadmin.Selection{})
			job.ToTopic = way.toTopic
			var reports []messageadmin.Resent
			summary, err := messageadmin.Resend(t.Context(), g.Conn, job, func(r messageadmin.Resent) error { reports = append(reports, r); return nil })
			if err != nil || summary.Sent != 1 || summary.Failed != 0 || len(summary.Next) != 0 || len(reports) != 1 {
				t.Fatalf("%+v, %v, %v", summary, reports, err)
			}
			copies := g.all(way.topic)
			if len(copies) != 1 {
				t.Fatalf("%d copies", len(copies))
			}
			m, r := copies[0], reports[0]
			if r.To != m.Place() || r.Topic != "T" || r.Place() != (topicadmin.Place{Broker: "broker-a", QueueID: 0, Offset: 0}) || r.Err != nil {
				t.Errorf("reported %+v, the copy is at %s", r, m.Place())
			}
			want := map[string]string{
				"UNIQ_KEY": "id-packed and sealed", "TAGS": "A", "KEYS": "k1 k2", "own": "1", "__SHARDINGKEY": "key", "CORRELATION_ID": "c",
				"DLQ_ORIGIN_TOPIC": "T", "DLQ_ORIGIN_MESSAGE_ID": "id-packed and sealed",
				"CLUSTER": "DefaultCluster", "MSG_REGION": "DefaultRegion", "TRACE_ON": "true",
			}
			maps.Copy(want, way.more)
			if diff := cmp.Diff(want, message.ParseProperties(m.Properties)); diff != "" {
				t.Errorf("properties (-want +got):\n%s", diff)
			}
			if body := contents(copies)[0]; body != "packed and sealed" || m.Flag != 7 || m.ReconsumeTimes != 0 || m.BornTimestamp != 1_700_000_000_000 {
				t.Errorf("%q, flag %d, retried %d times, born %d", body, m.Flag, m.ReconsumeTimes, m.BornTimestamp)
			}
			if way.toTopic && int(m.QueueID) != message.QueueOfKey("key", 2) {
				t.Errorf("in queue %d, not in that of its sharding key", m.QueueID)
			}
			if n := g.dead(1).Count(); n != 1 {
				t.Errorf("%d dead letters, want the one that was there", n)
			}
		})
	}
}

// A message that became a dead letter in a real consumer is consumed after it was sent again: by its group only, or by
// all.
func TestResentIsConsumed(t *testing.T) {
	t.Parallel()
	for _, way := range []struct {
		situation string
		toTopic   bool
		others    int
	}{{"to the group", false, 1}, {"to the topic", true, 2}} {
		t.Run(way.situation, func(t *testing.T) {
			g := newGraves(t, 1)
			other := g.consume("H", nil)
			first := g.consume("G", client.DeadLetter(errors.New("no such customer\nat all")))
			p, err := client.NewProducer(client.NameServers(g.cluster.NameServerText()), client.SendTimeout(time.Minute))
			if err != nil {
				t.Fatal(err)
			}
			sent, err := p.Send(t.Context(), &client.Message{Topic: "T", Body: []byte("x"), Tag: "A", Properties: map[string]string{"own": "1"}})
			if err != nil {
				t.Fatal(err)
			}
			_ = p.Close()
			g.next(first)
			g.next(other)
			d := g.dead(1)
			first.close()
			m := g.all("%DLQ%G")[0]
			if m.FailureReason() != "no such customer at all" || m.ID() != sent.ID || m.OriginalTopic() != "T" || m.OriginID() != sent.OffsetID || m.ReconsumeTimes != 1 {
				t.Errorf("reason %q, id %s of topic %s, first at %s, tried %d times", m.FailureReason(), m.ID(), m.OriginalTopic(), m.OriginID(), m.ReconsumeTimes)
			}
			again := g.consume("G", nil)
			job := g.job(d, messageadmin.Selection{ID: sent.ID})
			job.ToTopic = way.toTopic
			if s, err := messageadmin.Resend(t.Context(), g.Conn, job, func(messageadmin.Resent) error { return nil }); err != nil || s.Sent != 1 {
				t.Fatalf("%+v, %v", s, err)
			}
			r := g.next(again)
			if r.Topic != "T" || r.ID != sent.ID || r.Attempt != 1 || r.FailureReason() != "" || r.Tag != "A" || !maps.Equal(r.Properties(), map[string]string{"own": "1"}) {
				t.Errorf("consumed %+v", r)
			}
			again.close() // what it got is committed, and so is what came before
			if way.toTopic {
				g.next(other)
			}
			other.close()
			if got := len(other.got); got != 0 {
				t.Errorf("the other group got %d more", got)
			}
		})
	}
}

// member is a consumer whose handler gives answer.
type member struct {
	got   chan *client.Received
	close func()
}

// next waits for a message of the member.
func (g *graves) next(m *member) *client.Received {
	g.Helper()
	select {
	case r := <-m.got:
		return r
	case <-time.After(time.Minute):
		g.Fatal("nothing to consume")
		return nil
	}
}

func (g *graves) consume(group string, answer error) *member {
	g.Helper()
	m := &member{got: make(chan *client.Received, 10)}
	handler := func(_ context.Context, r *client.Received) error { m.got <- r; return answer }
	c, err := client.NewConsumer(group, client.NameServers(g.cluster.NameServerText()), client.Subscribe("T", client.Filter{}, handler), client.StartAt(client.Beginning()))
	if err == nil {
		err = c.Start(g.Context())
	}
	if err != nil {
		g.Fatal(err)
	}
	m.close = func() {
		if err := c.Close(); err != nil {
			g.Error(err)
		}
	}
	return m
}

func TestResendGoesOn(t *testing.T) {
	t.Parallel()
	g := newGraves(t, 2)
	for i := range 4 {
		g.bury(0, fmt.Sprintf("a%d", i), nil)
	}
	g.bury(1, "b0", nil)
	d := g.dead(5)

	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	count := 0
	summary, err := messageadmin.Resend(ctx, g.Conn, g.job(d, messageadmin.Selection{}), func(messageadmin.Resent) error {
		if count++; count == 2 {
			cancel()
		}
		return nil
	})
	want := messageadmin.ResendSummary{Sent: 2, Next: []topicadmin.Place{{Broker: "broker-a", QueueID: 0, Offset: 2}, {Broker: "broker-b", QueueID: 0, Offset: 0}}}
	if diff := cmp.Diff(want, summary); diff != "" || !errors.Is(err, context.Canceled) {
		t.Fatalf("%v (-want +got):\n%s", err, diff)
	}
	summary, err = messageadmin.Resend(t.Context(), g.Conn, g.job(d, messageadmin.Selection{From: summary.Next}), func(messageadmin.Resent) error { return nil })
	if diff := cmp.Diff(messageadmin.ResendSummary{Sent: 3, Behind: []topicadmin.Place{{Broker: "broker-a", QueueID: 0, Offset: 4}, {Broker: "broker-b", QueueID: 0, Offset: 1}}}, summary); diff != "" || err != nil {
		t.Errorf("%v (-want +got):\n%s", err, diff)
	}
	got := contents(g.all("%RETRY%G"))
	slices.Sort(got)
	if want := []string{"a0", "a1", "a2", "a3", "b0"}; !slices.Equal(got, want) {
		t.Errorf("copies %v, want each once", got)
	}
}

// A report that fails ends the job, but the messages that shared a request with its message have been sent.
func TestLongResendKeepsItsOrderAndGoesOnExactly(t *testing.T) {
	t.Parallel()
	g := newGraves(t, 1)
	var want []string
	for i := range 70 {
		want = append(want, fmt.Sprintf("%02d", i))
		g.bury(0, want[i], nil)
	}
	d := g.dead(70)
	summary, err := messageadmin.Resend(t.Context(), g.Conn, g.job(d, messageadmin.Selection{}), func(r messageadmin.Resent) error {
		if r.QueueOffset == 20 {
			return io.ErrClosedPipe
		}
		return nil
	})
	if !errors.Is(err, io.ErrClosedPipe) || summary.Sent <= 21 || summary.Next[0].Offset != int64(summary.Sent) {
		t.Fatalf("%+v, %v", summary, err)
	}
	rest, err := messageadmin.Resend(t.Context(), g.Conn, g.job(d, messageadmin.Selection{}), func(r messageadmin.Resent) error {
		if r.To.Offset != r.QueueOffset {
			t.Errorf("the copy of %s is at %s", r.Place(), r.To)
		}
		return nil
	})
	if err != nil || rest.Skipped != summary.Sent {
		t.Errorf("%+v, %v", rest, err)
	}
	if got := contents(g.all("%RETRY%G")); !slices.Equal(got, want) {
		t.Errorf("copies %v", got)
	}
}

func TestDryRunSendsNothing(t *testing.T) {
	t.Parallel()
	g := newGraves(t, 1)
	g.bury(0, "x", nil)
	job := g.job(g.dead(1), messageadmin.Selection{})
	job.DryRun = true
	var reports []messageadmin.Resent
	summary, err := messageadmin.Resend(t.Context(), g.Conn, job, func(r messageadmin.Resent) error { reports = append(reports, r); return nil })
	if err != nil || summary.Sent != 1 || len(reports) != 1 || reports[0].Topic != "T" || reports[0].To != (topicadmin.Place{}) {
		t.Errorf("%+v, %v, %v", summary, reports, err)
	}
	if copies := g.all("%RETRY%G"); len(copies) != 0 {
		t.Errorf("%d copies", len(copies))
	}
}

func TestResendFailures(t *testing.T) {
	t.Parallel()
	t.Run("messages that have no topic any more are passed over", func(t *testing.T) {
		g := newGraves(t, 1)
		g.bury(0, "gone", map[string]string{"RETRY_TOPIC": "Gone"})
		g.bury(0, "lost", map[string]string{"RETRY_TOPIC": ""})
		g.bury(0, "good", nil)
		job := g.job(g.dead(3), messageadmin.Selection{})
		job.ToTopic = true
		var outcome []string
		summary, err := messageadmin.Resend(t.Context(), g.Conn, job, func(r messageadmin.Resent) error {
			outcome = append(outcome, fmt.Sprintf("%s: %v", contents([]*messageadmin.Stored{r.Stored})[0], r.Err))
			return nil
		})
		want := []string{"gone: topic Gone: the topic does not exist", "lost: its original topic is unknown", "good: <nil>"}
		if diff := cmp.Diff(want, outcome); diff != "" || err != nil || summary.Sent != 1 || summary.Failed != 2 {
			t.Errorf("%+v, %v (-want +got):\n%s", summary, err, diff)
		}
		if topics, err := topicadmin.Topics(t.Context(), g.Conn); err != nil || slices.Contains(topics, "Gone") {
			t.Errorf("topics %v, %v: a topic that has gone came back", topics, err)
		}
	})
	t.Run("a group that was deleted ends it", func(t *testing.T) {
		g := newGraves(t, 1, func(c *broker.Config) { c.Groups.AutoCreate = false })
		g.bury(0, "a", nil)
		g.bury(0, "b", nil)
		job := g.job(g.dead(2), messageadmin.Selection{})
		_, err := g.Ask(t.Context(), g.cluster.Brokers[0].Addr, &remoting.Command{
			Code: protocol.DeleteSubscriptionGroup, Header: header.Of(&protocol.DeleteGroupHeader{GroupName: "G"}),
		})
		if err != nil {
			t.Fatal(err)
		}
		summary, err := messageadmin.Resend(t.Context(), g.Conn, job, func(messageadmin.Resent) error { return nil })
		want := messageadmin.ResendSummary{Next: []topicadmin.Place{{Broker: "broker-a", QueueID: 0, Offset: 0}}}
		if diff := cmp.Diff(want, summary); diff != "" || !errors.Is(err, groupadmin.ErrNoGroup) {
			t.Errorf("%v (-want +got):\n%s", err, diff)
		}
	})
	t.Run("ordered members do not end it", func(t *testing.T) {
		g := newGraves(t, 1)
		g.bury(0, "a", nil)
		job := g.job(g.dead(1), messageadmin.Selection{})
		for code, body := range map[int32]any{
			protocol.HeartBeat: &protocol.HeartbeatData{ClientID: "c", ConsumerDataSet: []protocol.ConsumerData{{GroupName: "G"}}},
			protocol.LockBatchMQ: &protocol.LockBatchBody{
				ConsumerGroup: "G", ClientID: "c", MQSet: []protocol.MessageQueue{{Topic: "T", BrokerName: "broker-a", QueueID: 0}},
			},
		} {
			if _, err := g.Ask(t.Context(), g.cluster.Brokers[0].Addr, &remoting.Command{Code: code, Body: javajson.Marshal(body, javajson.Bare)}); err != nil {
				t.Fatal(err)
			}
		}
		summary, err := messageadmin.Resend(t.Context(), g.Conn, job, func(messageadmin.Resent) error { return nil })
		if err != nil || len(summary.Next) != 0 || summary.Sent != 1 || summary.Unknown {
			t.Errorf("%+v, %v", summary, err)
		}
	})
}

// Deleting a group leaves its dead letters, which nobody else has; an empty topic for them goes.
func TestDeletedGroupKeepsItsDeadLetters(t *testing.T) {
	t.Parallel()
	g := newGraves(t, 1)
	g.bury(0, "x", nil)
	if _, err := groupadmin.DeleteGroup(t.Context(), g.Conn, admin.Target{}, "G", true); err != nil {
		t.Fatal(err)
	}
	if d, err := groupadmin.ReadDeadLetters(t.Context(), g.Conn, admin.Target{}, "G"); err != nil || d.Count() != 1 {
		t.Errorf("%+v, %v; want the dead letter", d, err)
	}
	if topics, err := topicadmin.Topics(t.Context(), g.Conn); err != nil || slices.Contains(topics, "%RETRY%G") {
		t.Errorf("topics %v, %v; want no retry topic", topics, err)
	}
}
