// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package broker_test

import (
	"context"
	"fmt"
	"reflect"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/goddard-mq/goddard/internal/broker"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// ask is call on a given connection.
func (r *running) ask(c *remoting.Conn, code int32, e ext, body ...byte) answer {
	r.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), testTimeout)
	defer cancel()
	resp, err := c.Call(ctx, &remoting.Command{Code: code, Fields: e.fields(), Body: body})
	if err != nil {
		r.Fatalf("call %s: %v", protocol.CodeName(code), err)
	}
	return answer{resp, r}
}

// is checks code and remark.
func (a answer) is(code int32, remark string) {
	a.t.Helper()
	if a.Code != code || a.Remark != remark {
		a.t.Fatalf("got %s %q, want %s %q", protocol.ResponseName(a.Code), a.Remark, protocol.ResponseName(code), remark)
	}
}

// decode decodes the JSON body.
func (a answer) decode(v any) {
	a.t.Helper()
	if a.Code != protocol.Success {
		a.t.Fatalf("%s: %s", protocol.ResponseName(a.Code), a.Remark)
	}
	reflect.ValueOf(v).Elem().SetZero() // omitted fields must not keep the values of an earlier response
	if err := javajson.Unmarshal(a.Body, v); err != nil {
		a.t.Fatalf("%v in %s", err, a.Body)
	}
}

// text returns a string as a request body.
func text(s string) []byte { return []byte(s) }

func TestHeartbeatCreatesGroupAndRetryTopic(t *testing.T) {
	t.Parallel()
	r := start(t)
	g := name("G")
	r.join(r.dial(nil), "client", g, protocol.Clustering, subscription(t, r.topic(), "*", 1))
	if r.Probe().Groups.Get(g) == nil {
		t.Fatal("no group")
	}
	got := string(r.success(protocol.GetTopicConfig, ext{"topic": "%RETRY%" + g}).Body)
	want := `{"attributes":{},"order":false,"perm":6,"readQueueNums":1,"topicFilterType":"SINGLE_TAG","topicName":"%RETRY%` + g +
		`","topicSysFlag":0,"writeQueueNums":1}`
	if d := cmp.Diff(want, got); d != "" {
		t.Fatal(d)
	}
}

func TestHeartbeatOfLongGroups(t *testing.T) {
	t.Parallel()
	r := start(t)
	for n, created := range map[int]bool{120: true, 121: true, 248: true, 249: false, 300: false} {
		g := strings.Repeat("g", n)
		r.join(r.dial(nil), "client", g, protocol.Clustering)
		if (r.Probe().Groups.Get(g) != nil) != created || (r.Probe().Topics.Get("%RETRY%"+g) != nil) != created {
			t.Errorf("a group of %d characters exists: %v", n, r.Probe().Groups.Get(g) != nil)
		}
	}
}

func TestHeartbeatWithoutAutoCreation(t *testing.T) {
	t.Parallel()
	r := start(t, func(c *broker.Config) { c.Groups.AutoCreate = false })
	g := name("G")
	r.join(r.dial(nil), "client", g, protocol.Clustering)
	r.call(protocol.GetConsumerListByGroup, ext{"consumerGroup": g}).is(protocol.SystemError, "no consumer for this group, "+g)
	r.call(protocol.GetSubscriptionGroupConfig, ext{"group": g}).is(protocol.SubscriptionGroupNotExist, "No group in this broker")
	r.call(protocol.GetTopicConfig, ext{"topic": "%RETRY%" + g}).is(protocol.TopicNotExist, "No topic in this broker. topic: %RETRY%"+g)
}

func TestHeartbeatRetryQueuesAndOrder(t *testing.T) {
	t.Parallel()
	r := start(t)
	ordered := r.topic(func(c *protocol.TopicConfig) { c.Order = true })
	g := r.group(func(c *protocol.SubscriptionGroupConfig) { c.RetryQueueNums = 3 })
	r.join(r.dial(nil), "client", g, protocol.Clustering, subscription(t, ordered, "*", 1))
	if c := r.Probe().Topics.Get("%RETRY%" + g); c.ReadQueueNums != 3 || c.WriteQueueNums != 3 || !c.Order {
		t.Fatalf("retry topic %+v", c.TopicConfig)
	}
}

func TestHeartbeatAnswers(t *testing.T) {
	t.Parallel()
	r := start(t)
	c, g := r.dial(nil), r.group()
	sub := string(javajson.Marshal(subscription(t, r.topic(), "*", 1), javajson.Bare))
	beat := func(fingerprint, subs, more string) answer {
		a := r.ask(c, protocol.HeartBeat, nil, text(`{"clientID":"c","heartbeatFingerprint":`+fingerprint+`,"consumerDataSet":[{"groupName":"`+g+
			`","consumeType":"CONSUME_PASSIVELY","messageModel":"CLUSTERING","subscriptionDataSet":[`+subs+`]}]`+more+`}`)...)
		a.is(protocol.Success, "")
		if a.ext("IS_SUPPORT_HEART_BEAT_V2") != "true" {
			t.Fatal("the second form is not supported")
		}
		return a
	}
	for i, step := range []struct{ fingerprint, subs, more, changed string }{
		{"0", sub, "", "true"}, // the first form
		{"123", sub, "", "true"},
		{"123", sub, "", "false"},
		{"123", "", `,"withoutSub":true`, "false"},
		{"456", "", `,"withoutSub":true`, "true"},
	} {
		if got := beat(step.fingerprint, step.subs, step.more).ext("IS_SUB_CHANGE"); got != step.changed {
			t.Errorf("step %d: IS_SUB_CHANGE=%s", i, got)
		}
	}
	if len(r.Probe().Members.Consumers(g).Subscriptions) != 1 {
		t.Error("the subscription is gone")
	}
}

// C++ and Go clients send enums as numbers, numbers as text, and tags without hash codes.
func TestHeartbeatsOfOtherClients(t *testing.T) {
	t.Parallel()
	r := start(t)
	g := name("G")
	a := r.ask(r.dial(nil), protocol.HeartBeat, nil, text(`{"clientID":"c","producerDataSet":[{"groupName":"P"}],"consumerDataSet":[{"groupName":"`+g+
		`","consumeType":1,"messageModel":1,"consumeFromWhere":4,"subscriptionDataSet":[{"topic":"T","subString":"Aa || TagB","subVersion":"7"},null]},{}]}`)...)
	a.is(protocol.Success, "")
	got := r.Probe().Members.Consumers(g)
	if got.Type != protocol.ConsumePassively || got.Model != protocol.Clustering || got.From != protocol.ConsumeFromFirstOffset {
		t.Fatalf("group %+v", got)
	}
	s := got.Subscriptions["T"]
	if s.SubVersion != 7 || s.ExpressionType != "TAG" || !s.MatchesCode(2112) || len(s.TagsSet) != 2 {
		t.Fatalf("subscription %+v", s)
	}
	if len(r.Probe().Members.Producers("P")) != 1 {
		t.Fatal("no producer")
	}
}

func TestBadHeartbeats(t *testing.T) {
	t.Parallel()
	r := start(t)
	for _, body := range []string{"", "{", "[]", "7", `{"consumerDataSet":[]}`, `{"clientID":"c","consumerDataSet":7}`} {
		if a := r.call(protocol.HeartBeat, nil, text(body)...); a.Code != protocol.SystemError || a.Remark == "" {
			t.Errorf("%q: %d %q", body, a.Code, a.Remark)
		}
	}
}

func TestPullConsumersMayBeRejected(t *testing.T) {
	t.Parallel()
	r := start(t, func(c *broker.Config) { c.Groups.RejectPull = true })
	g := name("G")
	r.heartbeat(r.dial(nil), protocol.HeartbeatData{ClientID: "c", ConsumerDataSet: []protocol.ConsumerData{{
		GroupName: g, ConsumeType: protocol.ConsumeActively, MessageModel: protocol.Clustering, SubscriptionDataSet: nil,
	}}})
	if r.Probe().Members.Consumers(g) != nil {
		t.Fatal("it is a member")
	}
}

func TestUnregister(t *testing.T) {
	t.Parallel()
	r := start(t)
	c, g := r.dial(nil), r.group()
	r.join(c, "client", g, protocol.Clustering)
	r.heartbeat(c, protocol.HeartbeatData{ClientID: "client", ProducerDataSet: []protocol.ProducerData{{GroupName: "P"}}})
	other := r.dial(nil)
	r.ask(other, protocol.UnregisterClient, ext{"clientID": "client", "consumerGroup": g, "producerGroup": "P"}).is(protocol.Success, "")
	if r.Probe().Members.Consumers(g) == nil || r.Probe().Members.Producers("P") == nil {
		t.Fatal("an unregistration through another connection was accepted")
	}
	r.ask(c, protocol.UnregisterClient, ext{"clientID": "client", "consumerGroup": g}).is(protocol.Success, "")
	if r.Probe().Members.Consumers(g) != nil || r.Probe().Members.Producers("P") == nil {
		t.Fatal("not the consumer alone is gone")
	}
	r.ask(c, protocol.UnregisterClient, ext{"clientID": "client", "producerGroup": "P", "consumerGroup": "none"}).is(protocol.Success, "")
	if r.Probe().Members.Producers("P") != nil {
		t.Fatal("the producer is still there")
	}
}

func TestCheckClientConfig(t *testing.T) {
	t.Parallel()
	r := start(t, withoutSQL)
	for _, c := range []struct {
		situation, body string
		code            int32
		remark          string
	}{
		{"tags", `{"subscriptionData":{"topic":"T","subString":"A","expressionType":"TAG"}}`, protocol.Success, ""},
		{"nothing to check", `{"clientId":"c"}`, protocol.Success, ""},
		{"no body", "", protocol.Success, ""},
		{"SQL", `{"subscriptionData":{"topic":"T","subString":"a > 1","expressionType":"SQL92"}}`, protocol.SystemError,
			"The broker does not support consumer to filter message by SQL92"},
	} {
		t.Run(c.situation, func(t *testing.T) {
			a := r.call(protocol.CheckClientConfig, nil, text(c.body)...)
			if a.Code != c.code || a.Remark != c.remark {
				t.Fatalf("%d %q", a.Code, a.Remark)
			}
		})
	}
}

// notifiedGroups receives the groups of NOTIFY_CONSUMER_IDS_CHANGED requests.
type notifiedGroups chan string

func (n notifiedGroups) ServeCommand(x *remoting.Exchange) {
	if x.Request.Code == protocol.NotifyConsumerIDsChanged {
		n <- x.Request.Fields.Text("consumerGroup")
	}
}

func TestMembersAreNotified(t *testing.T) {
	t.Parallel()
	r := start(t)
	notifications, g := make(notifiedGroups, 10), r.group()
	a := r.dial(notifications)
	r.join(a, "a", g, protocol.Clustering)
	b := r.dial(nil)
	r.until("the first member is notified of itself", func() bool { return len(notifications) == 1 })
	r.join(b, "b", g, protocol.Clustering)
	r.until("the first member is notified of the second", func() bool { return len(notifications) == 2 })
	_ = b.Close()
	r.until("the first member is notified that the second left", func() bool { return len(notifications) == 3 })
	if got := <-notifications; got != g {
		t.Fatalf("notification of %q", got)
	}
}

// Bodies that would need far more memory than they have bytes are refused while they are decoded, and a real heartbeat with
// the most groups is not.
func TestBodiesThatNeedMuchMemory(t *testing.T) {
	t.Parallel()
	r := start(t)
	for name, tt := range map[string]struct {
		code              int32
		begin, value, end string
	}{
		"groups of a heartbeat": {protocol.HeartBeat, `{"clientID":"a","consumerDataSet":[`, `{}`, `]}`},
		"subscriptions":         {protocol.HeartBeat, `{"clientID":"a","consumerDataSet":[{"groupName":"g","subscriptionDataSet":[`, `{}`, `]}]}`},
		"tags":                  {protocol.HeartBeat, `{"clientID":"a","consumerDataSet":[{"groupName":"g","subscriptionDataSet":[{"tagsSet":[`, `""`, `]}]}]}`},
		"locks":                 {protocol.LockBatchMQ, `{"consumerGroup":"g","clientId":"a","mqSet":[`, `{}`, `]}`},
		"unlocks":               {protocol.UnlockBatchMQ, `{"consumerGroup":"g","clientId":"a","mqSet":[`, `{}`, `]}`},
	} {
		body := tt.begin + strings.Repeat(tt.value+",", 100_000) + tt.value + tt.end
		if a := r.call(tt.code, nil, []byte(body)...); a.Code == protocol.Success || !strings.Contains(a.Remark, "too much memory") {
			t.Errorf("%s: %d %s", name, a.Code, a.Remark)
		}
	}
	h := protocol.HeartbeatData{ClientID: "many"}
	for i := range 5000 {
		h.ConsumerDataSet = append(h.ConsumerDataSet, protocol.ConsumerData{
			GroupName: fmt.Sprint("g", i), SubscriptionDataSet: []*protocol.SubscriptionData{{Topic: "t", SubString: "*"}},
		})
	}
	if a := r.call(protocol.HeartBeat, nil, javajson.Marshal(&h, javajson.Bare)...); a.Code != protocol.Success {
		t.Errorf("5,000 groups: %d %s", a.Code, a.Remark)
	}
}
