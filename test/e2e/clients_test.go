// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package e2e

import (
	"slices"
	"time"

	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// member is a consumer as described in its heartbeat.
type member struct {
	id    string // client ID
	group string
	topic string
	model protocol.MessageModel // "" means clustering
}

func (m member) heartbeat() protocol.HeartbeatData {
	sub, _ := protocol.ParseTagExpression(m.topic, "*")
	sub.SubVersion = time.Now().UnixMilli()
	if m.model == "" {
		m.model = protocol.Clustering
	}
	return protocol.HeartbeatData{
		ClientID:        m.id,
		ProducerDataSet: []protocol.ProducerData{},
		ConsumerDataSet: []protocol.ConsumerData{{
			GroupName: m.group, ConsumeType: protocol.ConsumePassively, MessageModel: m.model,
			ConsumeFromWhere: protocol.ConsumeFromFirstOffset, SubscriptionDataSet: []*protocol.SubscriptionData{sub},
		}},
	}
}

// join sends the heartbeat of a consumer on this connection.
func (w *wire) join(m member) {
	w.t.Helper()
	w.must(protocol.HeartBeat, nil, jsonOf(m.heartbeat()))
}

// members returns the sorted client IDs of a group. It returns nil if the group has no members.
func (w *wire) members(group string) []string {
	w.t.Helper()
	answer := w.call(protocol.GetConsumerListByGroup, protocol.ConsumerGroupHeader{ConsumerGroup: group}, nil)
	if answer.Code != 0 {
		return nil
	}
	var list protocol.ConsumerIDList
	w.decode(answer, &list)
	slices.Sort(list.ConsumerIDList)
	return list.ConsumerIDList
}

// expect waits for a request from the server with the given code and returns its consumer group. Other requests are
// ignored.
func (w *wire) expect(code int32) string {
	w.t.Helper()
	for end := time.After(maxWait); ; {
		select {
		case req := <-w.notifications:
			if req.Code == code {
				return req.Fields.Text("consumerGroup")
			}
		case <-end:
			w.t.Fatalf("the server did not send request %d", code)
		}
	}
}

// lock locks queues of a topic for a client. It returns the sorted IDs of the queues that the client holds.
func (w *wire) lock(group, client, topic string, queues ...int32) []int32 {
	w.t.Helper()
	var got protocol.LockBatchResponse
	w.decode(w.must(protocol.LockBatchMQ, nil, lockBody(group, client, topic, queues)), &got)
	var ids []int32
	for _, q := range got.LockOKMQSet {
		ids = append(ids, q.QueueID)
	}
	slices.Sort(ids)
	return ids
}

func (w *wire) unlock(group, client, topic string, queues ...int32) {
	w.t.Helper()
	w.must(protocol.UnlockBatchMQ, nil, lockBody(group, client, topic, queues))
}

func lockBody(group, client, topic string, queues []int32) []byte {
	body := protocol.LockBatchBody{ClientID: client, ConsumerGroup: group}
	for _, q := range queues {
		body.MQSet = append(body.MQSet, protocol.MessageQueue{Topic: topic, BrokerName: brokerName, QueueID: q})
	}
	return jsonOf(body)
}
