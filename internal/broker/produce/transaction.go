// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package produce

import (
	"errors"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/redelivery"
	"github.com/goddard-mq/goddard/internal/broker/stats"
	"github.com/goddard-mq/goddard/internal/broker/transaction"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

var errNoHalf = &protocol.Error{Code: protocol.SystemError, Remark: string(protocol.ErrNoHalf)}

// End commits or rolls back a transaction, or notes that its producer does not know the outcome yet. If taken is true, reply gets the result.
// Otherwise reply is not used, and the result is err.
//
// The decision is final when the result is success: the message and the op message, which ends the transaction, are appended together.
func (h *Sender) End(req *protocol.EndTransactionRequest, from Origin, reply redelivery.Reply) (taken bool, err error) {
	if !h.d.Role.IsMaster() {
		return false, &protocol.Error{Code: protocol.SlaveNotAvailable, Remark: "Transaction message is not supported by a slave"}
	}
	for waited := time.Duration(0); ; waited += movePoll {
		at := h.d.Transactions.Locate(req.CommitLogOffset)
		taken, err = h.endAt(at, req, from, reply)
		moved := err != nil && (errors.Is(err, transaction.ErrMoving) || at != h.d.Transactions.Locate(req.CommitLogOffset))
		switch {
		case !moved || waited >= moveWait:
			return taken, err
		case from.Inline:
			return false, ErrWouldBlock
		}
		time.Sleep(movePoll)
	}
}

// A request waits for the move of its half message, because most producers do not read the response, and so would not repeat it.
const (
	movePoll = 2 * time.Millisecond
	moveWait = 2 * time.Second
)

// endAt is End for the half message at a physical offset.
func (h *Sender) endAt(at int64, req *protocol.EndTransactionRequest, from Origin, reply redelivery.Reply) (taken bool, err error) {
	if from.Inline && !h.d.Store.RecordInMemory(at) {
		return false, ErrWouldBlock
	}
	e := endings.Get().(*ending)
	defer e.done()
	e.users.Store(1)
	e.handler, e.reply, e.inline = h, reply, from.Inline
	half, err := e.read(at, req)
	if err != nil {
		return false, err
	}
	decision := transaction.Decision(req.CommitOrRollback)
	switch decision {
	case 0: // the producer does not know the outcome
		h.d.Transactions.Unknown(half.Record.QueueOffset)
		return false, nil
	case transaction.Commit, transaction.Rollback:
	default:
		return false, protocol.Errorf(protocol.SystemError, "commitOrRollback is %d; want %d to commit, %d to roll back, or 0", decision, transaction.Commit, transaction.Rollback)
	}
	if !req.FromTransactionCheck && h.late(&half, h.d.Timers.Now()) {
		return false, &protocol.Error{Code: protocol.IllegalOperation}
	}
	if err := h.admit(); err != nil {
		return false, err
	}
	if taken, err = e.begin(&half, decision); err != nil {
		// A Java broker has checked the transaction while the producer was still executing it. The producer knows only the first position.
		if queueOffset, physicalOffset, ok := h.d.Transactions.JavaCopy(&half); ok {
			ofCopy := *req
			ofCopy.TranStateTableOffset, ofCopy.CommitLogOffset = queueOffset, physicalOffset
			return h.End(&ofCopy, from, reply)
		}
	}
	return taken, err
}

// late reports whether a message sets the time of its first check, and that time is over. The producer must then wait for the check, as
// in RocketMQ.
func (h *Sender) late(half *transaction.Half, now time.Time) bool {
	immunity, ok := half.Immunity()
	return ok && now.UnixMilli()-half.Record.BornTimestamp > max(immunity, h.d.Settings().TransactionTimeout).Milliseconds()
}

func rejectTransaction(c *Settings) *protocol.Error {
	return protocol.Errorf(protocol.NoPermission, "the broker[%s] sending transaction message is forbidden", c.IP)
}

// writeHalf moves a half message to RMQ_SYS_TRANS_HALF_TOPIC. It returns which properties are not stored.
func (s *sending) writeHalf() (drop func(name []byte) bool) {
	m, all := &s.message, &s.all
	all.PutText(message.PropTransactionID, string(s.uniqueID))
	all.PutText(message.PropRealTopic, m.Topic)
	all.PutText(message.PropRealQueueID, strconv.Itoa(int(m.QueueID)))
	m.Topic, m.QueueID, m.SysFlag = protocol.TopicTransHalf, 0, message.WithTransaction(m.SysFlag, 0)
	return notStoredHalf
}

// notStoredHalf is notStored for half messages. They are not delayed: a Java broker loses those with a delay level. The other properties
// mark copies that a Java broker has stored. At the next start, a copy replaces the half message with the same id.
func notStoredHalf(name []byte) bool {
	switch string(name) {
	case message.PropDelay, message.PropCheckTimes, message.PropPreparedQueueOff:
		return true
	}
	return notStoredDelayed(name)
}

// ending is the end of one transaction, from the request to the response. Like a sending it is the store.Waiter of the append and is
// reused.
type ending struct {
	store.Patient
	handler *Sender
	reply   redelivery.Reply
	inline  bool
	many    bool
	users   atomic.Int32 // the handler, and the store until Flush

	memory     []byte // of record
	record     message.Record
	properties []byte
	op         []byte
	messages   [2]store.Message // the delivered message and the op message; after a rollback the first one is not used
	topic      string           // to which the message was sent; "" if it does not exist any more
	committed  bool
	halfStored int64 // store time of the half message, ms
	offset     int64 // queue offset of the half message
	duplicates []redelivery.Reply
}

var endings = sync.Pool{New: func() any { return new(ending) }}

// maxKeptRecord is the size of the largest record whose memory is reused, bytes.
const maxKeptRecord = 64 << 10

// done removes a user. The last one returns e to the pool.
func (e *ending) done() {
	if e.users.Add(-1) != 0 {
		return
	}
	memory, properties, op := e.memory, e.properties, e.op
	if cap(memory) > maxKeptRecord {
		memory, properties = nil, nil
	}
	*e = ending{memory: memory[:0], properties: properties[:0], op: op[:0]}
	endings.Put(e)
}

// read reads the half message of a request, and checks that the request may end its transaction.
func (e *ending) read(at int64, req *protocol.EndTransactionRequest) (half transaction.Half, err error) {
	memory, err := e.handler.d.Store.ViewRecord(e.memory[:0], at, &e.record)
	if errors.Is(err, store.ErrNoMessage) {
		return half, errNoHalf
	}
	if err != nil {
		return half, err
	}
	e.memory = memory
	half, err = transaction.Decode(&e.record)
	switch {
	case err != nil:
		return half, protocol.Errorf(protocol.SystemError, "%s: %v", errNoHalf.Remark, err)
	case string(half.Group) != string(req.ProducerGroup):
		return half, &protocol.Error{Code: protocol.SystemError, Remark: string(protocol.ErrHalfGroup)}
	case e.record.QueueOffset != req.TranStateTableOffset && half.First.QueueOffset != req.TranStateTableOffset:
		return half, &protocol.Error{Code: protocol.SystemError, Remark: string(protocol.ErrHalfQueueOffset)}
	}
	return half, nil
}

// begin stores the decision.
func (e *ending) begin(half *transaction.Half, d transaction.Decision) (taken bool, err error) {
	h, r := e.handler, half.Record
	t := h.d.Topics.GetBytes(half.Topic)
	if t != nil && t.Since <= half.First.PhysicalOffset {
		e.topic = t.TopicName
	} else if d == transaction.Commit {
		return false, topicMissing(string(half.Topic))
	}
	e.committed, e.halfStored = d == transaction.Commit, half.First.StoreTimestamp
	started, joined, err := h.d.Transactions.Begin(r.QueueOffset, r.PhysicalOffset, d, e.reply)
	if !started {
		return joined, err
	}
	e.offset = r.QueueOffset
	if e.topic != "" && t.Dedup.On() {
		h.d.Windows.Ended(e.topic, r.PhysicalOffset, e.committed)
	}
	e.messages[1] = transaction.Op(r.QueueOffset, h.d.StoreHost, e.op[:0])
	e.op = e.messages[1].Body
	messages := e.messages[1:]
	if d == transaction.Commit {
		half.QueueID = h.d.Topics.QueueFor(e.topic, half.QueueID)
		e.messages[0] = half.Final(e.topic, e.properties[:0])
		e.properties = e.messages[0].Properties
		messages = e.messages[:]
	}
	inline := e.inline
	h.inFlight.Add(1)
	e.users.Add(1) // until Flush
	h.d.Store.AppendTogether(messages, e)
	if !inline {
		h.d.Store.Commit()
	}
	return true, nil
}

var _ store.Waiter = (*ending)(nil)

// Appended ends the transaction if the decision is stored, and queues the responses (store.Waiter).
func (e *ending) Appended(a *store.Appended) {
	h := e.handler
	h.inFlight.Add(-1)
	e.many = a.GroupSize >= manyAnswers
	switch {
	case !a.Status.Stored():
	case e.committed:
		h.d.Stats.Put(e.topic, stats.Transaction, 1, RecordSize(&e.messages[0]))
		h.d.Stats.Committed(e.topic, time.Duration(a.StoreTimestamp-e.halfStored)*time.Millisecond)
	case e.topic != "":
		h.d.Stats.RolledBack(e.topic)
	}
	if a.Unconfirmed() {
		h.d.Transactions.Unconfirmed(e.offset)
	} else {
		e.duplicates = h.d.Transactions.Finish(e.offset, a.Status.Stored())
	}
	code, remark := h.outcome(a)
	e.reply.Queue(code, remark)
	for _, reply := range e.duplicates {
		reply.Queue(code, remark)
	}
}

// Flush writes the connections (store.Waiter).
func (e *ending) Flush() {
	e.reply.Flush(e.many)
	for _, reply := range e.duplicates {
		reply.Flush(e.many)
	}
	e.done()
}
