// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package produce

import (
	"strconv"
	"sync"

	"github.com/goddard-mq/goddard/internal/broker/deferred/redelivery"
	"github.com/goddard-mq/goddard/internal/broker/deferred/transaction"
	"github.com/goddard-mq/goddard/internal/broker/produce/dedup"
	"github.com/goddard-mq/goddard/internal/broker/table/retry"
	"github.com/goddard-mq/goddard/internal/broker/table/stats"
	"github.com/goddard-mq/goddard/internal/broker/table/topic"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// sending is the state of one message or batch while its handler runs. The values are pooled, so that a usual send
// allocates nothing.
type sending struct {
	sender *Sender
	cfg    *Settings

	req      Request        // its byte slices point into the buffer of the request
	topic    *topic.Config  // the topic to which the client sent the message
	sent     sentProperties // the properties that the client sent
	received bool           // true if the client has received the message, or one of the batch, from a broker
	level    int            // the delay level, or 0 for no delay
	half     bool           // true for the half message of a transaction
	dead     bool           // true if the message goes to a dead-letter topic
	due      int64          // the delivery time of a timed message in Unix milliseconds, otherwise 0
	queueID  int32          // the queue that the client requested, or that the broker chose
	message  store.Message

	all        message.PropertyMap // the properties to store; they point into the buffer of the request
	properties []byte              // the encoded form of the field all
	uniqueID   []byte              // the property UNIQ_KEY, which the response returns as the transaction id
	handle     []byte              // the handle with which the client can recall a timed message
	once       dedup.Send          // used only if the topic has a deduplication window
}

var sendings = sync.Pool{New: func() any { return new(sending) }}

func newSending(h *Sender, req *Request) *sending {
	s := sendings.Get().(*sending)
	s.sender = h
	s.cfg = h.d.Settings()
	s.req = *req
	s.reset()
	return s
}

// reset clears what an earlier message has left in s, and Sender.build does not always overwrite.
func (s *sending) reset() {
	s.all.Reset()
	s.level = 0
	s.dead = false
	s.half = false
	s.due = 0
	s.handle = s.handle[:0]
}

// done returns s to the pool.
func (s *sending) done() {
	s.req = Request{}
	s.message = store.Message{}
	s.topic = nil
	s.all.Reset()
	s.sent = sentProperties{} // lets the garbage collector free a large request
	sendings.Put(s)
}

// messageType returns the type under which metrics count the message. As in RocketMQ, a message with a sharding key is
// a FIFO message.
func (s *sending) messageType() stats.MessageType {
	switch {
	case s.half:
		return stats.Transaction
	case s.level > 0 || s.due > 0:
		return stats.Delay
	case s.sent.sharded:
		return stats.FIFO
	}
	return stats.Normal
}

// writeProperties encodes the properties to store. These are the client's well-formed properties and the properties
// that the broker adds, in the same order as in a Java broker. It also moves delayed, timed and half messages to the
// system topics in which they wait.
func (s *sending) writeProperties() error {
	all := &s.all
	s.uniqueID = append(s.uniqueID[:0], s.sent.unique...)
	if len(s.uniqueID) == 0 {
		s.uniqueID = message.AppendUniqueID(s.uniqueID)
		all.PutText(message.PropUniqueKey, string(s.uniqueID))
	}
	drop := notStored
	topic := s.message.Topic
	if s.sent.origin != nil && redelivery.HoldsCopies(topic) {
		all.PutText(message.PropRetryTopic, retry.ClaimedOrigin(s.sender.d.Topics, topic, string(s.sent.origin)))
	}
	identity := s.cfg
	all.PutText(message.PropCluster, identity.Cluster)
	all.PutText(message.PropRegion, identity.RegionID)
	all.PutText(message.PropTraceOn, strconv.FormatBool(identity.TraceOn))
	switch {
	case s.half:
		drop = s.writeHalf()
	case s.dead:
		all.PutText(message.PropDelay, "-1")
	case s.level > 0:
		drop = notStoredDelayed
		all.PutText(message.PropDelay, strconv.Itoa(s.level))
		all.PutText(message.PropRealTopic, s.message.Topic)
		all.PutText(message.PropRealQueueID, strconv.Itoa(int(s.message.QueueID)))
		s.message.Topic, s.message.QueueID = protocol.TopicSchedule, int32(s.level-1)
	case s.due > 0:
		s.writeTimed()
	}
	s.properties = all.Append(s.properties[:0], drop)
	all.Reset()
	s.message.Properties = s.properties
	limit := s.cfg.Store.PropertyLimit()
	if s.half && s.sent.lmqs != nil && s.cfg.Store.LMQ.Enable {
		// Leave room for the LMQ offsets that the commit adds, because the commit must not fail.
		limit -= store.LMQOffsetsSize(s.sent.lmqs)
	}
	if s.half && s.due > 0 {
		limit -= transaction.PostponeSize
	}
	if len(s.properties) <= limit {
		return nil
	}
	// The properties are too large. But a message for a retry topic came from a broker earlier, so it must be accepted
	// again. Try to make its properties fit.
	s.message.Copy = protocol.IsRetryTopic(topic) || s.dead
	if !s.message.Copy || s.due > 0 || redelivery.Fit(&s.message, limit) != nil {
		return s.sender.illegal(s.cfg)
	}
	return nil
}

// refuse returns the response to a request that fails before the append. As in RocketMQ, the response contains the
// region and the trace setting.
func (s *sending) refuse(err error) *Result {
	e := errorAnswer(err)
	return &Result{Code: e.Code, Remark: e.Remark, Header: protocol.SendResponse{
		Region:  s.cfg.RegionID,
		TraceOn: s.cfg.TraceOn,
		Refused: true,
	}}
}
