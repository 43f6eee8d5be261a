// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package produce

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/table/topic"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/wire/attr"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Request is a message or a batch that a client sends.
type Request struct {
	protocol.SendRequest
	Origin
	Body   []byte
	Oneway bool // the client wants no response, so the result has no message ids
	// MayWait matters only if Origin.Inline is set, which forbids Start to block. MayWait makes one exception: Start
	// may wait until the log's write buffer has room for the message. This slows down a client that sends large
	// messages faster than the log can write them.
	//
	// Set MayWait only if the calling goroutine serves a single connection, so that the wait delays no other clients.
	MayWait bool
	// Sequenced is true for a sequenced batch. MayOvertake is then true if it has sequence.FieldMayOvertake.
	Sequenced, MayOvertake bool
	// NoIDs is true if the sender needs only the queue offset, and not the id of each message.
	NoIDs bool
}

// abandoned reports whether the client has closed its connection while it was still waiting for the response. The check
// makes a system call, so do not call it for every send.
func (r *Request) abandoned() bool {
	return !r.Oneway && r.Conn != nil && r.Conn.PeerClosed()
}

// Result is the response to a send. There are three cases:
//   - Header.Refused is set: the send has failed.
//   - Code is protocol.Success: the message is stored.
//   - Otherwise the message is in this broker's log, but the sync to disk or the copy to a slave is not confirmed.
type Result struct {
	Code   int32
	Remark string
	Header protocol.SendResponse
}

// Start checks a message or a batch, and appends it to the log. It does not wait for the append to be written, but a
// large message may wait until the log has enough free buffer memory. Start keeps no reference to req.
//
// If Start returns (nil, nil), the outcome is reported to the waiter w, possibly even before Start returns. w.Appended
// must then call p.Finish to get the result of the send.
//
// In the following cases, the message is not appended, and w is never called:
//   - refused is not nil. It is an error response for the client, for example because the topic does not exist, or the
//     answer to a sequenced batch that is stored already.
//   - err is ErrWouldBlock. The caller must repeat the request without req.Inline.
//   - err is any other error. The broker cannot accept messages now.
func (h *Sender) Start(req *Request, p *Pending, w store.Waiter) (refused *Result, err error) {
	if req.Inline && h.mustNotRunInline(&req.SendRequest) {
		return nil, ErrWouldBlock
	}
	if req.MayWait || !req.Inline {
		defer h.d.Store.AwaitRoom(len(req.Body))()
	}
	if err := h.admit(); err != nil {
		return nil, err
	}
	s := newSending(h, req)
	defer s.done()
	if err := h.prepare(s); err != nil {
		return s.refuse(err), nil
	}
	if req.Sequenced {
		return h.appendSequenced(s, p, w)
	}
	return h.appendPrepared(s, p, w)
}

// appendPrepared appends the message in s to the log. The message must already be checked and built.
//
// Normally it returns (nil, nil), and the outcome of the send is reported to the waiter w. In two cases, the message is
// not appended, and w is never called:
//   - refused is not nil. The caller must pass this error response on to the client.
//   - err is ErrWouldBlock. The caller must repeat the send on a goroutine that may block, with s.req.Inline unset.
func (h *Sender) appendPrepared(s *sending, p *Pending, w store.Waiter) (refused *Result, err error) {
	if s.cancels() {
		return h.cancel(s, p, w)
	}
	if s.topic.Dedup.On() {
		return h.appendOnce(s, p, w)
	}
	p.set(s)
	h.inFlight.Add(1)
	h.d.Store.Append(&s.message, w)
	// Store.Commit starts writing the message to the log. Call it here unless the caller has set Inline, which is a
	// promise to call Commit itself. Such a caller can commit many requests at once, so that they share one write.
	if !s.req.Inline {
		h.d.Store.Commit()
	}
	return nil, nil
}

// mustNotRunInline reports whether a send needs a goroutine that may block. That is the case if the send may have to
// create a topic, or to wait until a new topic is on disk.
func (h *Sender) mustNotRunInline(req *protocol.SendRequest) bool {
	if hasPrefix(req.Topic, protocol.RetryPrefix) {
		return true
	}
	t := h.d.Topics.GetBytes(req.Topic)
	return t == nil || !h.d.Topics.Durable(t)
}

func hasPrefix(b []byte, prefix string) bool {
	return len(b) >= len(prefix) && string(b[:len(prefix)]) == prefix
}

// prepare checks the request, and builds the message to store in s.message.
func (h *Sender) prepare(s *sending) error {
	t, err := h.check(s)
	if err != nil {
		return err
	}
	return h.build(s, t)
}

// build checks the message of a send, and fills s.message with the form in which it will be stored. t is the message's
// topic, as returned by Sender.check.
func (h *Sender) build(s *sending, t *topic.Config) error {
	s.topic = t
	s.queueID = s.req.QueueID
	if s.queueID < 0 {
		if t.WriteQueueNums <= 0 {
			return illegalQueue(s.req.QueueID, t, s.req.Addr.String())
		}
		s.queueID = rand.Int32N(t.WriteQueueNums)
	}
	s.message = store.Message{
		Topic:          t.TopicName,
		QueueID:        s.queueID,
		Flag:           s.req.Flag,
		SysFlag:        s.req.SysFlag &^ message.FlagSequenced,
		BornTimestamp:  s.req.BornTimestamp,
		BornHost:       s.req.Addr,
		StoreHost:      h.d.StoreHost,
		ReconsumeTimes: s.req.ReconsumeTimes,
		Body:           s.req.Body,
		Batch:          s.req.Batch,
	}
	s.readProperties()
	if err := h.admitTopic(s); err != nil {
		return err
	}
	s.message.NoWait = s.skipsWait()
	if s.req.Batch {
		return h.prepareBatch(s, t)
	}
	if id, ok := s.sent.priorityQueue(t); ok {
		s.queueID = id
		s.message.QueueID = id
	}
	if err := s.addLiteQueue(t); err != nil {
		return err
	}
	if err := h.redirect(s, t); err != nil {
		return err
	}
	return s.writeProperties()
}

// check returns the topic of a request, or an error if the send is not allowed. It may auto-create the topic, and it
// waits until a new topic is on disk. It makes the checks of RocketMQ's msgCheck in the same order, and adds a few of
// its own.
func (h *Sender) check(s *sending) (*topic.Config, error) {
	req := &s.req.SendRequest
	identity := s.cfg
	if identity.Accept > 0 && h.d.Timers.Now().UnixMilli() < identity.Accept {
		return nil, protocol.Errorf(protocol.SystemError, "broker unable to service, until %s",
			time.UnixMilli(identity.Accept).Format("2006-01-02 15:04:05,000"))
	}
	t := h.d.Topics.GetBytes(req.Topic)
	if !protocol.CanWrite(identity.Perm) && t != nil && t.Order {
		return nil, sendForbidden(identity)
	}
	if t != nil && !protocol.CanWrite(t.Perm) && attr.RouteKeepsQueues(&t.TopicConfig) { // The route does not keep producers away.
		return nil, protocol.Errorf(protocol.NoPermission, "topic %s is closed for sends at this broker group", t.TopicName)
	}
	name := ""
	if t != nil {
		name = t.TopicName
	} else {
		name = string(req.Topic)
		if err := protocol.CheckTopic(name); err != nil {
			return nil, err
		}
	}
	// Refuse sends to the topics that RocketMQ protects, and to two more system topics:
	//   - rmq_sys_wheel_timer holds the timed messages. A Java broker may later run on this store. It would stop
	//     delivering all timed messages if one message in that topic lacked the property TIMER_OUT_MS.
	//   - store.StateTopic holds the changes of the master's tables, such as consumer offsets. If a client could forge
	//     such a change, the slaves would apply it to their tables.
	if protocol.IsNotSendable(name) || name == protocol.TopicWheelTimer || name == store.StateTopic {
		return nil, protocol.SendForbidden(name)
	}
	if err := h.d.Topics.SendRefusal(name); err != nil {
		return nil, err
	}
	if t == nil {
		// Do not auto-create the topic if the request names another broker. Such a request may come from a client with
		// an outdated route. Its message would be stored on a broker where no consumer looks for it.
		//
		// Do not extend this check to existing topics. If an asynchronous send to broker-a fails, a Java client retries
		// it at broker-b, but leaves the name broker-a in the request.
		if err := protocol.CheckBrokerName(req.BrokerName, identity.Broker); err != nil {
			return nil, err
		}
		// A request can be delayed in the network until its client has left and an operator has deleted the topic. Such
		// a request must not create the topic again.
		//
		// Check the connection only after the call of Topics.GetBytes above. In the opposite order, a deleted topic
		// could come back:
		//  1. The broker checks the connection, which is still open.
		//  2. The client disconnects, and an operator deletes the topic.
		//  3. The broker finds no topic, relies on its check from step 1, and creates the topic again.
		if s.req.abandoned() {
			return nil, topicMissing(name)
		}
		var err error
		if t, err = h.create(req, s.req.Addr.String()); err != nil {
			return nil, err
		}
	}
	if err := h.d.Topics.WaitDurable(t); err != nil {
		return nil, err
	}
	if err := s.checkQueue(t); err != nil {
		return nil, err
	}
	return t, nil
}

// checkQueue returns an error if the topic t does not have the queue that the request names.
func (s *sending) checkQueue(t *topic.Config) error {
	if s.req.QueueID >= t.Queues() {
		return illegalQueue(s.req.QueueID, t, s.req.Addr.String())
	}
	return nil
}

// create auto-creates the topic of a send that names an unknown topic.
func (h *Sender) create(req *protocol.SendRequest, addr string) (*topic.Config, error) {
	name := string(req.Topic)
	retry := protocol.IsRetryTopic(name)
	flag := int32(0)
	if req.UnitMode {
		flag = protocol.TopicFlagUnit
		if retry {
			flag = protocol.TopicFlagUnitSub
		}
	}
	t, err := h.d.Topics.AutoCreate(topic.FirstSend{
		Topic:    name,
		Template: string(req.DefaultTopic),
		Queues:   req.DefaultTopicQueueNums,
		SysFlag:  flag,
		Addr:     addr,
	})
	if err != nil {
		return nil, fmt.Errorf("create topic %s: %w", name, err)
	}
	if t == nil && retry {
		t = h.d.Topics.EnsureRetry(protocol.GroupOfRetryTopic(name), 1, false, flag)
	}
	if t == nil {
		return nil, topicMissing(name)
	}
	return t, nil
}

func topicMissing(name string) *protocol.Error {
	return protocol.Errorf(protocol.TopicNotExist, "topic[%s] not exist, apply first please!%s", name,
		protocol.HelpSuffix)
}

func sendForbidden(identity *Settings) *protocol.Error {
	return protocol.Errorf(protocol.NoPermission, "the broker[%s] sending message is forbidden", identity.IP)
}

// illegalQueue returns the error for a queue id that the topic does not have.
func illegalQueue(queueID int32, t *topic.Config, addr string) *protocol.Error {
	return protocol.Errorf(protocol.InvalidParameter, "request queueId[%d] is illegal, %s Producer: %s", queueID,
		topicText(t), addr)
}

// topicText returns the settings of a topic in the format of Java's TopicConfig.toString.
func topicText(t *topic.Config) string {
	attributes := make([]string, 0, len(t.Attributes))
	for k, v := range t.Attributes {
		attributes = append(attributes, k+"="+v)
	}
	slices.Sort(attributes)
	return fmt.Sprintf(
		"TopicConfig [topicName=%s, readQueueNums=%d, writeQueueNums=%d, perm=%s, topicFilterType=%s, "+
			"topicSysFlag=%d, order=%t, attributes={%s}]",
		t.TopicName, t.ReadQueueNums, t.WriteQueueNums, protocol.PermText(t.Perm), t.TopicFilterType, t.TopicSysFlag,
		t.Order, strings.Join(attributes, ", "))
}
