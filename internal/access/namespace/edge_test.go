// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package namespace

import (
	"bytes"
	"fmt"
	"log/slog"
	"net"
	"strings"
	"testing"

	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

var enabled = &Edge{Mode: func() Mode { return On }}

// exchange returns a request with the fields "key=value key=value".
func exchange(t testing.TB, code int32, pairs, body string) *remoting.Exchange {
	client, server := net.Pipe()
	conn := remoting.NewConn(server, nil, remoting.DefaultConfig())
	t.Cleanup(func() {
		_ = client.Close()
		<-conn.Done()
	})
	return &remoting.Exchange{Conn: conn, Request: remoting.Command{Code: code, Fields: fieldsOf(pairs), Body: []byte(body)}}
}

func fieldsOf(pairs string) (fields header.Fields) {
	for pair := range strings.FieldsSeq(pairs) {
		key, value, _ := strings.Cut(pair, "=")
		fields.Add(key, value)
	}
	return fields
}

func textOf(fields header.Fields) string {
	var pairs []string
	for _, f := range fields {
		pairs = append(pairs, fmt.Sprintf("%s=%s", f.Key, f.Value))
	}
	return strings.Join(pairs, " ")
}

// In the texts of these cases, "@" marks the places at which the server's side has the prefix of the namespace.
func TestRequestsAndResponses(t *testing.T) {
	t.Parallel()
	const queue = `{"brokerName":"b","queueId":1,"topic":"@t"}`
	groupConfig := func(attributes map[string]string) string {
		c := protocol.NewSubscriptionGroupConfig("@g")
		c.Attributes = attributes
		return string(javajson.Marshal(c, javajson.Bare))
	}
	for _, c := range []struct {
		code                  int32
		fields, body, returns string
	}{
		{code: protocol.SendMessageV2, fields: "a=@p b=@t c=TBW102 i=PGROUP\x01@p\x02KEYS\x01t\x02 n=broker", body: "t"},
		{code: protocol.SendMessage, fields: "topic=%RETRY%@g defaultTopic=@d properties=RETRY_TOPIC\x01@t\x02"},
		{code: protocol.SendMessageV2, fields: "b=@t i=INNER_MULTI_DISPATCH\x01%LMQ%@a,%LMQ%@b\x02"},
		{code: protocol.SendMessageV2, fields: "b=@t c=AUTO_CREATE_TOPIC_KEY"},
		{code: protocol.GetRouteInfoByTopic, fields: "topic=AUTO_CREATE_TOPIC_KEY"},
		{code: protocol.DeleteTopicInBrokerList, body: `{"topicList":["@t","%DLQ%@g"]}`},
		{code: protocol.DeleteSubscriptionGroupList, body: `{"cleanOffset":true,"groupNameList":["@g","@h"]}`},
		{code: protocol.SendMessages, fields: "producerGroup=@p topic=@t bname=broker"},
		{code: protocol.PullMessage, fields: "topic=@t topic=@again consumerGroup=@g"},
		{code: protocol.PullMessage, fields: "topic=@TBW102"},
		{code: protocol.GetRouteInfoByTopic, fields: "topic=TBW102"},
		{code: protocol.GetRouteInfoByTopic, fields: "topic=%RETRY%@g"},
		{code: protocol.AckMessage, fields: "topic=%RETRY%@g_@t consumerGroup=@g"},
		{code: protocol.UnregisterClient, fields: "producerGroup=@p consumerGroup="},
		{code: protocol.QueryCorrectionOffset, fields: "compareGroup=@g filterGroups=@a,@b"},
		{code: protocol.PutKVConfig, fields: "namespace=ORDER_TOPIC_CONFIG key=@t"},
		{code: protocol.PutKVConfig, fields: "namespace=other key=t"},
		{
			code: protocol.HeartBeat,
			body: `{"consumerDataSet":[{"groupName":"@g","subscriptionDataSet":[{"classFilterMode":false,"codeSet":[],` +
				`"expressionType":"TAG","subVersion":1,"tagsSet":[],"topic":"%RETRY%@g"}],"unitMode":false}],` +
				`"heartbeatFingerprint":7,"producerDataSet":[{"groupName":"@p"}],"withoutSub":false}`,
		},
		{
			code:    protocol.LockBatchMQ,
			body:    `{"consumerGroup":"@g","mqSet":[` + queue + `],"onlyThisBroker":false}`,
			returns: `{"lockOKMQSet":[` + queue + `]}`,
		},
		{
			code:    protocol.QueryAssignment,
			body:    `{"consumerGroup":"@g","topic":"@t"}`,
			returns: `{"messageQueueAssignments":[{"messageQueue":` + queue + `,"mode":"POP"}]}`,
		},
		{
			code: protocol.BatchAckMessage,
			body: `{"acks":[{"b":"AQ==","c":"@g","it":1,"pt":2,"q":3,"r":"1","rq":4,"so":5,"t":"@t"}]}`,
		},
		{
			code: protocol.UpdateAndCreateSubscriptionGroup,
			body: groupConfig(map[string]string{"+lane.of": "@base", "+lite.bind.topic": "@t", "+order.by": "key"}),
		},
		{code: protocol.GetSubscriptionGroupConfig, fields: "group=@g", returns: groupConfig(map[string]string{"lane.of": "@base"})},
		{code: protocol.InvokeBrokerToResetOffset, fields: "topic=@t group=@g", returns: `{"offsetTable":{` + queue + `:5}}`},
		{code: protocol.QueryTopicConsumeByWho, fields: "topic=@t", returns: `{"groupList":["@g"]}`},
	} {
		full := func(text string) string { return strings.ReplaceAll(text, "@", "test%") }
		// A client writes short names, or it has the old kind of namespace as well, and writes full names.
		for _, written := range []func(string) string{strings.NewReplacer("@", "").Replace, full} {
			x := exchange(t, c.code, "ns=test "+written(c.fields), written(c.body))
			original := x.Request.Fields
			if err := enabled.Translate(x, true); err != nil {
				t.Fatalf("%s: %v", protocol.CodeName(c.code), err)
			}
			if got := textOf(x.Request.Fields[1:]); got != full(c.fields) || string(x.Request.Body) != full(c.body) {
				t.Errorf("%s becomes %q %s", protocol.CodeName(c.code), got, x.Request.Body)
			}
			if textOf(original[1:]) != written(c.fields) {
				t.Errorf("%s: the original fields were modified", protocol.CodeName(c.code))
			}
			resp, _ := x.Editor.Edit(&remoting.Command{Body: []byte(full(c.returns))})
			if string(resp.Body) != written(c.returns) {
				t.Errorf("%s returns %s %s", protocol.CodeName(c.code), resp.Remark, resp.Body)
			}
			Reset(x)
			if Of(x) != "" {
				t.Error("the next request would have the namespace")
			}
		}
	}
}

func TestRefusals(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		code         int32
		fields, want string
	}{
		{protocol.SendMessageV2, "ns=a%b b=t", "invalid namespace"},
		{protocol.SendMessageV2, "ns=test b=" + strings.Repeat("t", 123), "has 128 characters"},
		{protocol.PullMessage, "ns=test consumerGroup=" + strings.Repeat("g", 116), "has 121 characters"},
		{protocol.QueryAllTopics, "ns=test", "not supported in a namespace"},
		{protocol.GetBrokerConsumeStats, "ns=test", "not supported in a namespace"},
	} {
		err := enabled.Translate(exchange(t, c.code, c.fields, ""), true)
		if protocol.CodeOf(err) != protocol.InvalidParameter || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%.40s: got %v, want %q", c.fields, err, c.want)
		}
	}
	if err := enabled.Translate(exchange(t, protocol.GetBrokerClusterInfo, "ns=test", ""), false); err != nil {
		t.Errorf("a request about the cluster: %v", err)
	}
}

func TestIgnoredWithOneWarning(t *testing.T) {
	t.Parallel()
	var log bytes.Buffer
	e := &Edge{Mode: func() Mode { return Off }, Logger: slog.New(slog.NewTextHandler(&log, nil))}
	for range 3 {
		x := exchange(t, protocol.SendMessageV2, "ns=in%valid b=t", "")
		if err := e.Translate(x, true); err != nil || x.Request.Fields.Text("b") != "t" || x.Editor != nil {
			t.Fatalf("got %q, %v", textOf(x.Request.Fields), err)
		}
	}
	if strings.Count(log.String(), "enableNamespaces=true") != 1 {
		t.Errorf("log: %s", &log)
	}
}

func TestRequestWithoutNamespaceAllocatesNothing(t *testing.T) {
	x := exchange(t, protocol.SendMessageV2, "a=p b=t ns=", "")
	allocations := testing.AllocsPerRun(100, func() {
		Reset(x)
		_ = enabled.Translate(x, true)
	})
	if allocations != 0 || x.Editor != nil {
		t.Errorf("%v allocations, editor %v", allocations, x.Editor)
	}
}

func BenchmarkSendWithoutNamespace(b *testing.B) {
	x := exchange(b, protocol.SendMessageV2, "a=p b=t c=TBW102 d=4 e=0 f=0 g=1 h=0 i= j=0 k=false m=false n=broker", "")
	for b.Loop() {
		Reset(x)
		_ = enabled.Translate(x, true)
	}
}

func TestListsShowOneNamespace(t *testing.T) {
	t.Parallel()
	all := &remoting.Command{Body: []byte(`{"topicList":["orders","test%a","prod%b","%DLQ%test%g","TBW102"]}`)}
	for _, c := range []struct{ fields, confined, want string }{
		{"ns=test", "", `{"topicList":["a","%DLQ%g"]}`},
		{"", "test", `{"topicList":["test%a","%DLQ%test%g"]}`},
		{"ns=other", "test", `{"topicList":[]}`},
	} {
		x := exchange(t, protocol.GetAllTopicListFromNameServer, c.fields+" topicSeq=5", "")
		if err := enabled.Translate(x, true); err != nil || new(Edge).LimitList(x, c.confined) != Of(x) {
			t.Fatalf("%+v: %v", c, err)
		}
		if resp, _ := x.Editor.Edit(all); string(resp.Body) != c.want || x.Request.Fields.Text("topicSeq") != "" {
			t.Errorf("%+v: got %s for %q", c, resp.Body, textOf(x.Request.Fields))
		}
	}
}

func record(topic, properties string) []byte {
	return message.AppendRecord(nil, &message.Record{Topic: []byte(topic), Properties: []byte(properties), Body: []byte("body")})
}

// inFile is a remoting.FileBody in memory.
type inFile []byte

func (f inFile) Len() int           { return len(f) }
func (f inFile) SendTo(uintptr) int { return 0 }
func (f inFile) ReadEnd(b []byte) error {
	copy(b, f[len(f)-len(b):])
	return nil
}

func TestRecordsGetShortNames(t *testing.T) {
	t.Parallel()
	long := strings.Repeat("g", 118) // with the namespace, the retry topic needs the wide layout
	largest := "K\x01" + strings.Repeat("v", message.MaxProperties-2)
	stored := bytes.Join([][]byte{
		record("%RETRY%test%"+long, "RETRY_TOPIC\x01test%t\x02KEYS\x01test%t\x02__CRC32#\x010123456789\x02"),
		record("test%t", largest),
		[]byte("damage"),
	}, nil)
	want := bytes.Join([][]byte{
		record("%RETRY%"+long, "RETRY_TOPIC\x01t\x02KEYS\x01test%t\x02"),
		record("t", largest),
		[]byte("damage"),
	}, nil)
	x := exchange(t, protocol.PullMessage, "ns=test topic=t", "")
	if err := enabled.Translate(x, true); err != nil {
		t.Fatal(err)
	}
	for _, resp := range []*remoting.Command{{Body: stored}, {File: inFile(stored)}} {
		edited, release := x.Editor.Edit(resp)
		if !bytes.Equal(edited.Body, want) || edited.File != nil {
			t.Errorf("got %.400q", edited.Body)
		}
		release()
	}
}

func TestBatchCannotReachOtherQueues(t *testing.T) {
	t.Parallel()
	batch := func(queue string) string {
		items := message.AppendBatchItem(nil, message.BatchItem{Body: []byte("one")})
		properties := message.AppendProperty(nil, message.PropMultiDispatch, queue)
		return string(message.AppendBatchItem(items, message.BatchItem{Body: []byte("two"), Properties: properties}))
	}
	x := exchange(t, protocol.SendBatchMessage, "ns=test b=t m=true", batch("%LMQ%prod%inbox"))
	if err := enabled.Translate(x, true); err != nil || string(x.Request.Body) != batch("%LMQ%test%prod%inbox") {
		t.Errorf("got %q, %v", x.Request.Body, err)
	}
}

func TestPushes(t *testing.T) {
	t.Parallel()
	pushes := func(prefix string) []*remoting.Command {
		offsets := protocol.ResetOffsetBody{OffsetTable: map[protocol.MessageQueue]int64{{Topic: prefix + "t"}: 3}}
		return []*remoting.Command{
			{Code: protocol.NotifyConsumerIDsChanged, Fields: fieldsOf("consumerGroup=" + prefix + "g")},
			{
				Code:   protocol.ResetConsumerClientOffset,
				Fields: fieldsOf("topic=" + prefix + "t group=" + prefix + "g"),
				Body:   javajson.Marshal(offsets, javajson.Bare),
			},
			{
				Code:   protocol.CheckTransactionState,
				Fields: fieldsOf("topic=" + prefix + "t"),
				Body:   record(prefix+"t", "PGROUP\x01"+prefix+"g\x02"),
			},
		}
	}
	for _, prefix := range []string{"", "test%"} {
		editor := &pushEditor{namespace: "test"}
		editor.noteGroup(prefix + "g")
		for i, push := range pushes("test%") {
			got, want := editor.edit(push), pushes(prefix)[i]
			if textOf(got.Fields) != textOf(want.Fields) || !bytes.Equal(got.Body, want.Body) {
				t.Errorf("group %sg gets %q %q", prefix, textOf(got.Fields), got.Body)
			}
		}
	}
}
