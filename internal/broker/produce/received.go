// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package produce

// An application may send a message that it has received, for example to pass it on to another topic. RocketMQ's
// clients then send all of its properties, including those that brokers and consumers have added. Such a message is a
// new message, so this file removes what belongs to its earlier delivery.
//
// The exception is a message for a retry or dead-letter topic, which continues the earlier delivery.

import (
	"slices"
	"strconv"

	"github.com/goddard-mq/goddard/internal/broker/consume/canary/split"
	"github.com/goddard-mq/goddard/internal/broker/deferred/redelivery"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// ofEarlierDelivery lists the properties that a received message always loses.
//
// Some other properties of brokers and consumers stay, because they have no effect on the new message:
//   - RETRY_TOPIC counts only in retry and dead-letter topics.
//   - CLUSTER, MSG_REGION, TRACE_ON, MIN_OFFSET and MAX_OFFSET are replaced. Package dedup also reads two of them.
//   - WAIT is ignored, see sending.skipsWait.
var ofEarlierDelivery = []string{
	message.PropRealTopic, message.PropRealQueueID, message.PropCRC32, message.PropConsumeStart,
	message.PropForwardQueueID, message.PropRedirect, message.PropMultiQueueOffset,
	message.PropArriveTime, message.PropPushReplyTime,
	// Retries, dead letters, POP and lanes.
	message.PropOriginID, message.PropReconsumeTime, message.PropMaxReconsumeTimes, message.PropFailureReason,
	message.PropDLQOriginTopic, message.PropDLQOriginID, message.PropOriginGroup, message.PropOriginMember,
	message.PropPopCK, message.PropPopCKOffset, message.PropFirstPopTime, split.PropReturnedBy, message.PropReadFrom,
	// Transactions.
	message.PropTransactionID, message.PropPreparedQueueOff, message.PropCheckTimes,
	// Timers.
	message.PropTimerOutMs, message.PropTimerEnqueueMs, message.PropTimerDequeueMs, message.PropTimerRollTimes,
	message.PropTimerDelayLevel,
}

// ofTransaction lists the properties with which a producer begins a transaction.
var ofTransaction = []string{message.PropTransaction, message.PropProducerGroup, message.PropCheckImmunity}

// receipt collects the evidence that a message was received from a broker.
type receipt struct {
	marked bool // the message has a property that only brokers and consumers set
	byTool bool // a command such as "dlq resend" has sent the message, and has chosen its properties
}

// note examines one property. Brokers add no property to the messages of a batch, and gRPC clients see only a few
// properties, so no single one is enough.
func (r *receipt) note(name, value []byte) {
	switch string(name) {
	case message.PropCluster:
		r.marked = true
		r.byTool = string(value) == protocol.ResendAlways
	case message.PropMinOffset, message.PropPopCK, message.PropOriginID, message.PropFailureReason,
		message.PropOriginMember, split.PropReturnedBy:
		r.marked = true
	}
}

// received reports whether an application sends a message that it has received.
func (r receipt) received() bool { return r.marked && !r.byTool }

func wasReceived(properties []byte) bool {
	var r receipt
	message.EachProperty(properties, func(name, value []byte) bool {
		r.note(name, value)
		return true
	})
	return r.received()
}

// readProperties fills s.sent and s.all. It turns a received message, or those in a batch, into new messages.
func (s *sending) readProperties() {
	s.sent.read(s.req.Properties, &s.all)
	s.received = s.sent.receipt.received()
	if s.received {
		wasHalf := s.sent.transaction
		s.all.Reset()
		s.sent.read(s.renewed(s.req.Properties), &s.all)
		if wasHalf && !s.sent.transaction {
			// Java's client derives this flag from TRAN_MSG. Consumers would never get a message that has it.
			s.message.SysFlag = message.WithTransaction(s.message.SysFlag, 0)
		}
	}
	if s.req.Batch {
		s.renewBatch()
	}
}

// renewBatch replaces the properties of the received messages in a batch. It leaves a malformed batch unchanged, for
// prepareBatch to refuse.
func (s *sending) renewBatch() {
	found := false
	err := message.EachBatchItem(s.message.Body, func(it message.BatchItem) error {
		found = found || wasReceived(it.Properties)
		return nil
	})
	if err != nil || !found {
		return
	}
	body := make([]byte, 0, len(s.message.Body))
	_ = message.EachBatchItem(s.message.Body, func(it message.BatchItem) error { // The first pass has checked it.
		if wasReceived(it.Properties) {
			// The result can be a byte longer, because each property gets its final separator.
			if p := s.renewed(it.Properties); len(p) <= message.MaxProperties {
				it.Properties = p
			}
		}
		body = message.AppendBatchItem(body, it)
		return nil
	})
	s.message.Body = body
	s.received = true // Java's client takes WAIT for the whole batch from its messages.
}

// renewed returns the properties of a received message without those of its earlier delivery.
func (s *sending) renewed(properties []byte) []byte {
	var drop []string
	if s.hasEndedTransaction(properties) {
		drop = append(drop, ofTransaction...)
	}
	if !redelivery.HoldsCopies(s.topic.TopicName) {
		drop = append(drop, ofEarlierDelivery...)
		drop = append(drop, s.pastDelays(properties)...)
		if _, lite := message.FindProperty(properties, message.PropLiteTopic); lite {
			drop = append(drop, message.PropMultiDispatch) // It names the lite queue below the old topic.
		}
	}
	return message.NormalizeProperties(nil, properties, drop...)
}

// hasEndedTransaction reports whether a received message is marked as transactional only because of its first send.
//
// A committed message still has TRAN_MSG and the PGROUP of its first producer. A producer that begins a transaction
// sets PGROUP to its own group. If both groups are the same, the request looks the same in both cases. It then counts as
// a new transaction, because a check can still commit that, whereas nobody could roll back a delivered message.
func (s *sending) hasEndedTransaction(properties []byte) bool {
	_, half := message.FindProperty(properties, message.PropTransaction)
	group, _ := message.FindProperty(properties, message.PropProducerGroup)
	return half && protocol.WithoutNamespace(string(group)) != protocol.WithoutNamespace(string(s.req.ProducerGroup))
}

// pastDelays returns the names of the delay properties of a received message that must have no effect.
//
// A delay that the application has set since the delivery replaces all others. An unchanged delay may also have been
// set again, to the same value. So that the message is not early, such a delay counts again, with one exception: a timed
// message goes to another topic at once, as in RocketMQ.
func (s *sending) pastDelays(properties []byte) []string {
	var past []string
	changed := false
	for _, request := range timerRequests {
		value, found := message.FindProperty(properties, request.name)
		switch {
		case !found:
		case s.hasWaitedFor(properties, value, request.unit):
			past = append(past, request.name)
		default:
			changed = true
		}
	}
	topic, waited := message.FindProperty(properties, message.PropRealTopic)
	switch {
	case changed && waited:
		// A message with a delay level is stored without a delivery time, so the level is the older of the two.
		return append(past, message.PropDelay)
	case protocol.WithoutNamespace(string(topic)) == protocol.WithoutNamespace(s.topic.TopicName):
		return slices.DeleteFunc(past, func(name string) bool {
			return name == message.PropTimerDelaySec || name == message.PropTimerDelayMs
		})
	}
	return past
}

// timerRequests lists the properties that ask for a delivery time. The unit of a delay is in milliseconds, and is 0 for
// a point in time.
var timerRequests = []struct {
	name string
	unit int64
}{
	{message.PropTimerDelaySec, 1000},
	{message.PropTimerDelayMs, 1},
	{message.PropTimerDeliverMs, 0},
	{message.PropStartDeliverTime, 0},
}

// storeLag is the longest time in milliseconds that hasWaitedFor expects between the check of a send and its append.
const storeLag = 100

// hasWaitedFor reports whether a received message was delivered at the time that the value of a timer request asks for.
func (s *sending) hasWaitedFor(properties, value []byte, unit int64) bool {
	number := func(name string) (int64, bool) {
		text, _ := message.FindProperty(properties, name)
		n, err := strconv.ParseInt(string(text), 10, 64)
		return n, err == nil
	}
	slot, timed := number(message.PropTimerOutMs)
	stored, _ := number(message.PropTimerEnqueueMs)
	due, err := dueTime(value, unit, stored)
	return timed && err == nil && due >= slot && due <= slot+s.cfg.Timer.Precision+storeLag
}

// skipsWait reports whether the send is answered before the message is on disk and on the slaves.
//
// WAIT=false is not always the application's choice. Brokers set it on retries and dead letters, and rocketmq-spring up
// to 2.2.1 sets it on all messages. Only Goddard's own clients never send it by accident.
//
// A send to a retry topic always waits, because the consumer then commits an offset past the original.
func (s *sending) skipsWait() bool {
	if !s.sent.noWait || s.topic.IsRetry() {
		return false
	}
	return s.req.OwnClient || (s.cfg.AllowNoWait && !s.received)
}
