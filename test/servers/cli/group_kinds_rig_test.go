// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package cli_test

import (
	"cmp"
	"context"
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/groupadmin"
	"github.com/goddard-mq/goddard/internal/broker"
	"github.com/goddard-mq/goddard/internal/cli"
	"github.com/goddard-mq/goddard/internal/testcluster"
	"github.com/goddard-mq/goddard/internal/testcluster/testrun"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// kindRig is the group G in the topic T. It consumes with plain requests, so that it can do so with and without being a member.
type kindRig struct {
	t       *testing.T
	cluster *testcluster.Cluster
	conn    *admin.Conn
	kind    string // pull, pop, fifo or lite
	queues  int32
}

// delivery is a message that the group has received.
type delivery struct {
	message.Record
	ack protocol.AckHeader
}

const kindFilter = "wanted"

func startKind(t *testing.T, kind string, member bool) *kindRig {
	r := &kindRig{t: t, kind: kind, queues: 1, cluster: testcluster.Start(t, testcluster.Config{Broker: func(c *broker.Config) {
		c.Store.LMQ.Enable, c.Store.LMQ.Dispatch, c.Pop.StartInMemory, c.Groups.Check.Every = true, true, false, 20*time.Millisecond
	}})}
	var err error
	r.conn, err = admin.New(admin.Config{NameServers: []string{r.cluster.NameServerText()}, Timeout: patience})
	r.must(err)
	t.Cleanup(func() { _ = r.conn.Close() })
	r.run("topic create T -q 1" + map[string]string{"fifo": " --attribute message.type=FIFO", "lite": " --attribute message.type=LITE"}[kind])
	r.run("group create G copy" + map[string]string{"fifo": " --orderly", "lite": " --attribute lite.bind.topic=T"}[kind])
	if kind == "lite" {
		r.ask(protocol.LiteSubscriptionCtl, nil, javajson.Marshal(protocol.LiteSubscriptions{Subscriptions: []protocol.LiteSubscription{
			{Action: protocol.LiteAdd, ClientID: "member", Group: "G", Topic: "T", LiteTopics: []string{"room"}},
		}}, javajson.Bare))
	}
	if member {
		data := protocol.ConsumerData{GroupName: "G", ConsumeType: protocol.ConsumePop, MessageModel: protocol.Clustering, SubscriptionDataSet: []*protocol.SubscriptionData{
			{Topic: "T", SubString: kindFilter, ExpressionType: "TAG", TagsSet: []string{kindFilter}, CodeSet: []int32{int32(message.TagsCode([]byte(kindFilter)))}},
		}}
		if kind == "pull" {
			data.ConsumeType = protocol.ConsumePassively
			data.SubscriptionDataSet = append(data.SubscriptionDataSet, &protocol.SubscriptionData{Topic: "%RETRY%G", SubString: "*", ExpressionType: "TAG"})
		}
		r.ask(protocol.HeartBeat, nil, javajson.Marshal(protocol.HeartbeatData{ClientID: "member", ConsumerDataSet: []protocol.ConsumerData{data}}, javajson.Bare))
	}
	return r
}

func (r *kindRig) must(err error) {
	r.t.Helper()
	if err != nil {
		r.t.Fatal(err)
	}
}

func (r *kindRig) run(line string) string {
	r.t.Helper()
	got := runAt(r.t, r.cluster, line)
	if got.code != exitOK {
		r.t.Fatalf("goddard %s: %s", line, got.err)
	}
	return got.out + got.err
}

// shows repeats a command until its output matches a pattern.
func (r *kindRig) shows(line, pattern string) {
	r.t.Helper()
	var got said
	shown := testrun.Poll(testrun.Patience, func() bool {
		got = runAt(r.t, r.cluster, line)
		return regexp.MustCompile(pattern).MatchString(got.out + got.err)
	})
	if !shown {
		r.t.Fatalf("goddard %s prints\n%s%s\nwant %s", line, got.out, got.err, pattern)
	}
}

// call sends a request. fields is a header struct, or nil.
func (r *kindRig) call(code int32, fields any, body []byte) *remoting.Command {
	r.t.Helper()
	req := &remoting.Command{Code: code, Body: body}
	switch h := fields.(type) {
	case nil:
	case *protocol.SendRequest:
		req.Header = h
	default:
		req.Header = header.Of(h)
	}
	resp, err := r.conn.Call(r.t.Context(), r.cluster.Brokers[0].Addr, req)
	r.must(err)
	return resp
}

func (r *kindRig) ask(code int32, fields any, body []byte) {
	r.t.Helper()
	if resp := r.call(code, fields, body); resp.Code != protocol.Success {
		r.t.Fatalf("request %d: %d %s", code, resp.Code, resp.Remark)
	}
}

// send sends messages to the last queue. Each body is also the key. The group does not want the message "other".
func (r *kindRig) send(bodies ...string) {
	r.t.Helper()
	for _, body := range bodies {
		p := message.AppendProperty(nil, message.PropKeys, body)
		p = message.AppendProperty(p, message.PropUniqueKey, fmt.Sprintf("%032X", body))
		if body != "other" {
			p = message.AppendProperty(p, message.PropTags, kindFilter)
			if r.kind == "lite" {
				p = message.AppendProperty(p, message.PropLiteTopic, "room")
			}
		}
		r.ask(protocol.SendMessageV2, &protocol.SendRequest{ProducerGroup: []byte("P"), Topic: []byte("T"), DefaultTopic: []byte{}, QueueID: r.queues - 1, Properties: p}, []byte(body))
	}
}

// receives waits for the next message, which must have a body.
func (r *kindRig) receives(body string) *delivery {
	r.t.Helper()
	var d *delivery
	testrun.Eventually(r.t, body+" arrives", func() bool {
		d = r.receive()
		return d != nil
	})
	if string(d.Body) != body {
		r.t.Fatalf("received %s, want %s", d.Body, body)
	}
	return d
}

func (r *kindRig) receive() *delivery {
	if r.kind == "pull" {
		return cmp.Or(r.pull("%RETRY%G", 0), r.pull("T", r.queues-1))
	}
	code, hour := protocol.PopMessage, time.Hour.Milliseconds()
	var fields any = protocol.PopHeader{ConsumerGroup: "G", Topic: "T", QueueID: -1, MaxMessages: 1, InvisibleTime: hour, InitMode: protocol.PopFromMax, Exp: kindFilter, Order: r.kind == "fifo"}
	if r.kind == "lite" {
		code, fields = protocol.PopLiteMessage, protocol.PopLiteHeader{ClientID: "member", ConsumerGroup: "G", Topic: "T", MaxMessages: 1, InvisibleTime: hour}
	}
	resp := r.call(code, fields, nil)
	d := r.decode(resp)
	if d == nil {
		return nil
	}
	var popped protocol.PopResponse
	r.must(header.Decode(resp.Fields, &popped))
	h := protocol.ReceiptHandle{PopTime: popped.PopTime, InvisibleTime: hour, ReviveQueue: popped.ReviveQueue, Broker: "broker-a", QueueID: d.QueueID, Offset: d.QueueOffset}
	if _, retried := message.FindProperty(d.Properties, message.PropPopCK); retried {
		h.Retry = protocol.RetriedV1
	}
	if r.kind == "lite" {
		h.QueueID, h.Offset, d.ack.LiteTopic = 0, message.OffsetInLMQ(d.Properties, protocol.LiteQueue("T", "room")), "room"
	}
	d.ack = protocol.AckHeader{ConsumerGroup: "G", Topic: h.StoredTopic("G", "T"), QueueID: h.QueueID, Offset: h.Offset, ExtraInfo: h.String(), LiteTopic: d.ack.LiteTopic}
	return d
}

// pull reads one message at the offset of the group.
func (r *kindRig) pull(topic string, queue int32) *delivery {
	type pullHeader struct {
		protocol.QueueHeader
		Group   string `header:"consumerGroup"`
		Offset  string `header:"queueOffset"`
		Max     int32  `header:"maxMsgNums"`
		Flags   int32  `header:"sysFlag"`
		Commit  int64  `header:"commitOffset"`
		Wait    int64  `header:"suspendTimeoutMillis"`
		Filter  string `header:"subscription"`
		Version int64  `header:"subVersion"`
	}
	const withSubscription = 4
	h := pullHeader{Topic: topic, QueueID: queue, Group: "G", Max: 1, Flags: withSubscription, Filter: kindFilter}
	h.Offset = cmp.Or(r.call(protocol.QueryConsumerOffset, h, nil).Fields.Text("offset"), "0")
	return r.decode(r.call(protocol.PullMessage, h, nil))
}

func (r *kindRig) decode(resp *remoting.Command) *delivery {
	records, err := message.DecodeAll(resp.Body)
	if r.must(err); len(records) == 0 {
		return nil
	}
	return &delivery{Record: records[0]}
}

func (r *kindRig) finish(d *delivery) {
	r.t.Helper()
	if r.kind == "pull" {
		r.must(groupadmin.Commit(r.t.Context(), r.conn, admin.Broker{Addr: r.cluster.Brokers[0].Addr}, "G", string(d.Topic), d.QueueID, d.QueueOffset+1))
	} else {
		r.ask(protocol.AckMessage, d.ack, nil)
	}
}

func (r *kindRig) hasStatus(key, status string) {
	r.t.Helper()
	r.shows("message get -t T --groups -o json --key "+key, `"group":"G",[^}]*"state":"[^"]+","status":"`+status+`"`)
}

// runAt is like run, but leaves the environment alone, so that tests can be parallel.
func runAt(t *testing.T, c *testcluster.Cluster, line string) said {
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	var out, errOut strings.Builder
	code := cli.Run(ctx, append(strings.Fields(line), "-n", c.NameServerText()), strings.NewReader(""), &out, &errOut)
	return said{code, out.String(), errOut.String()}
}
