// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package consume_test

import (
	"fmt"
	"maps"
	"strings"
	"time"

	"github.com/goddard-mq/goddard/internal/testcluster/testport"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// member is a client of a consumer group, with its own connection. It reads one queue of one topic.
type member struct {
	*release
	id      string
	topic   string
	queue   int32
	data    protocol.ConsumerData
	kind    string // is the type of expression
	filter  string
	version int64
}

// member returns a clustering push consumer of the topic orders that has not joined its group yet.
func (r *release) member(group, id string) *member {
	own := *r
	own.client = remoting.NewClient(nil, testport.Dialer(r.T), remoting.DefaultConfig())
	r.Cleanup(func() { r.must(own.client.Close()) })
	return &member{release: &own, id: id, topic: orders, version: 1, data: protocol.ConsumerData{
		GroupName:        group,
		ConsumeType:      protocol.ConsumePassively,
		MessageModel:     protocol.Clustering,
		ConsumeFromWhere: protocol.ConsumeFromLastOffset,
	}}
}

// subscribe sends a heartbeat with a filter. One with quotes is an SQL92 expression.
func (m *member) subscribe(filter string) *member {
	m.Helper()
	sub, err := protocol.ParseTagExpression(m.topic, filter)
	m.must(err)
	if strings.Contains(filter, "'") {
		sub = &protocol.SubscriptionData{Topic: m.topic, ExpressionType: protocol.ExpressionSQL92, SubString: filter}
	}
	sub.SubVersion = m.version
	m.kind = sub.ExpressionType
	m.filter = filter
	m.data.SubscriptionDataSet = []*protocol.SubscriptionData{sub}
	heartbeat := protocol.HeartbeatData{ClientID: m.id, ConsumerDataSet: []protocol.ConsumerData{m.data}}
	m.ask(protocol.HeartBeat, nil, javajson.Marshal(&heartbeat, javajson.Bare)...)
	return m
}

func (m *member) leave() {
	m.Helper()
	m.ask(protocol.UnregisterClient, fields{"clientID": m.id, "consumerGroup": m.data.GroupName})
}

// pullAt makes one pull that leaves the filter to the heartbeat. It returns the bodies, and the next offset after a ">".
func (m *member) pullAt(offset int64, wait time.Duration) string {
	m.Helper()
	flag := int32(0)
	if wait > 0 {
		flag = protocol.PullSuspend
	}
	resp := m.call(protocol.PullMessage, fields{
		"consumerGroup": m.data.GroupName, "topic": m.topic, "queueId": m.queue, "queueOffset": offset, "maxMsgNums": 32,
		"sysFlag": flag, "commitOffset": 0, "suspendTimeoutMillis": wait.Milliseconds(), "subVersion": m.version,
		"expressionType": m.kind,
	})
	return strings.TrimSpace(fmt.Sprint(m.bodiesIn(resp), " >", resp.Fields.Text("nextBeginOffset")))
}

// pop makes one pop, and returns the bodies. The messages are invisible for a minute.
func (m *member) pop(wait time.Duration, more ...fields) string {
	m.Helper()
	f := fields{
		"consumerGroup": m.data.GroupName, "topic": m.topic, "queueId": -1, "maxMsgNums": 32, "invisibleTime": 60_000,
		"pollTime": wait.Milliseconds(), "initMode": protocol.PopFromMin, "expType": m.kind, "exp": m.filter,
	}
	for _, other := range more {
		maps.Copy(f, other)
	}
	return m.bodiesIn(m.call(protocol.PopMessage, f))
}

func (r *release) bodiesIn(resp *remoting.Command) string {
	r.Helper()
	records, err := message.DecodeAll(resp.Body)
	r.must(err)
	return bodiesOf(records)
}

func bodiesOf(records []message.Record) string {
	var bodies []string
	for i := range records {
		bodies = append(bodies, string(records[i].Body))
	}
	return strings.Join(bodies, " ")
}

func (r *release) is(got, want string) {
	r.Helper()
	if got != want {
		r.Fatalf("got %q, want %q", got, want)
	}
}
