// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package messageadmin

import (
	"context"
	"fmt"
	"math"
	"strconv"
	"strings"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/topicadmin"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// TransactionsInLog finds the pending transactions of a broker that cannot list them (RocketMQ). Their half messages
// are in RMQ_SYS_TRANS_HALF_TOPIC, those that ended are named by the messages of RMQ_SYS_TRANS_OP_HALF_TOPIC, and the
// group CID_RMQ_SYS_TRANS has committed the offsets from which on both matter.
//
// RocketMQ writes the end of a transaction up to 3 s later, and stores a half message again for each check.
func TransactionsInLog(ctx context.Context, a *admin.Conn, b admin.Broker, q *TransactionQuery) ([]Transaction, error) {
	ops, err := uncommitted(ctx, a, b, protocol.TopicTransOpHalf)
	if err != nil {
		return nil, err
	}
	halves, err := uncommitted(ctx, a, b, protocol.TopicTransHalf)
	if err != nil {
		return nil, err
	}
	pending := map[string]*protocol.PendingTransaction{} // by id
	at := map[int64]string{}                             // id by queue offset
	var ids []string
	for m, err := range Messages(ctx, a, halves) {
		if admin.IsCode(err, protocol.TopicNotExist) {
			return nil, nil // there has been no transaction: RocketMQ 4.x creates the topic with the first one
		}
		if err != nil {
			return nil, err
		}
		t := pendingOf(m)
		if pending[t.ID] == nil {
			ids = append(ids, t.ID)
		}
		pending[t.ID], at[t.QueueOffset] = t, t.ID
		if first, err := strconv.ParseInt(m.Property(message.PropPreparedQueueOff), 10, 64); err == nil {
			at[first] = t.ID
		}
	}
	for m, err := range Messages(ctx, a, ops) {
		if admin.IsCode(err, protocol.TopicNotExist) {
			break // no transaction has ended yet: RocketMQ 4.x creates the topic later
		}
		if err != nil {
			return nil, err
		}
		for text := range strings.SplitSeq(string(m.Body), ",") {
			if offset, err := strconv.ParseInt(text, 10, 64); err == nil {
				delete(pending, at[offset])
			}
		}
	}
	var found []Transaction
	for _, id := range ids {
		if t := pending[id]; t != nil && q.matches(t) && (q.Max == 0 || len(found) < q.Max) {
			found = append(found, Transaction{*t, b})
		}
	}
	return found, nil
}

// uncommitted returns the messages of a system topic that the transaction checks have not finished.
func uncommitted(ctx context.Context, a *admin.Conn, b admin.Broker, topic string) (topicadmin.QueueSpan, error) {
	s := topicadmin.QueueSpan{Broker: b, Topic: topic, End: math.MaxInt64}
	resp, err := a.Ask(ctx, b.Addr, &remoting.Command{Code: protocol.QueryConsumerOffset, Header: &protocol.QueryOffsetHeader{
		ConsumerGroup: []byte(protocol.GroupSysTrans), Topic: []byte(topic), SetZeroIfNotFound: true,
	}})
	if admin.IsCode(err, protocol.QueryNotFound) {
		return s, nil // there has been no check yet
	}
	if err != nil {
		return s, fmt.Errorf("ask for the progress of transaction checks in %s: %w", topic, err)
	}
	var answer struct {
		Offset int64 `header:"offset,required"`
	}
	if err := header.Decode(resp.Fields, &answer); err != nil {
		return s, fmt.Errorf("read the progress of transaction checks in %s: %w", topic, err)
	}
	s.First = answer.Offset
	return s, nil
}

func pendingOf(m *Stored) *protocol.PendingTransaction {
	t := &protocol.PendingTransaction{
		ID: m.ID(), Topic: m.Property(message.PropRealTopic), Group: m.Property(message.PropProducerGroup),
		QueueOffset: m.QueueOffset, PhysicalOffset: m.PhysicalOffset, StoreTimestamp: m.StoreTimestamp,
	}
	if n, err := strconv.ParseInt(m.Property(message.PropCheckTimes), 10, 32); err == nil && n > 0 {
		t.Checks, t.LastCheck, t.StoreTimestamp = int32(n), m.StoreTimestamp, m.BornTimestamp
	}
	return t
}
