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

// End commits or rolls back a transaction, or records that its producer does not know the outcome yet. If End returns
// true, the response is sent through reply. Otherwise reply is not used, and the returned error is the result.
//
// After a successful result, the decision is final. The committed message is appended together with the op message,
// which is the record that marks the transaction as ended.
func (h *Sender) End(req *protocol.EndTransactionRequest, from Origin, reply redelivery.Reply) (taken bool, err error) {
	if !h.d.Role.IsMaster() {
		return false, &protocol.Error{
			Code:   protocol.SlaveNotAvailable,
			Remark: "Transaction message is not supported by a slave",
		}
	}
	for waited := time.Duration(0); ; waited += movePoll {
		at := h.d.Transactions.Locate(req.CommitLogOffset)
		taken, err = h.endAt(at, req, from, reply)
		moved := err != nil &&
			(errors.Is(err, transaction.ErrMoving) || at != h.d.Transactions.Locate(req.CommitLogOffset))
		switch {
		case !moved || waited >= moveWait:
			return taken, err
		case from.Inline:
			return false, ErrWouldBlock
		}
		time.Sleep(movePoll)
	}
}

// The broker sometimes copies a half message to the end of the log, so that retention can remove an old file
// (package move). If the message is being moved, End waits for the move to finish. movePoll is the interval between
// its checks, and moveWait is the longest wait. End waits instead of refusing the request, because most producers
// do not read the response. They would not notice the refusal, and would not repeat the request.
const (
	movePoll = 2 * time.Millisecond
	moveWait = 2 * time.Second
)

// endAt does the work of End for one half message. The parameter "at" is the physical offset of that message.
func (h *Sender) endAt(
	at int64, req *protocol.EndTransactionRequest, from Origin, reply redelivery.Reply,
) (taken bool, err error) {
	if from.Inline && !h.d.Store.RecordInMemory(at) {
		return false, ErrWouldBlock
	}
	e := endings.Get().(*ending)
	defer e.done()
	e.users.Store(1)
	e.handler = h
	e.reply = reply
	e.inline = from.Inline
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
		return false, protocol.Errorf(protocol.SystemError,
			"commitOrRollback is %d; want %d to commit, %d to roll back, or 0", decision, transaction.Commit,
			transaction.Rollback)
	}
	if !req.FromTransactionCheck && h.late(&half, h.d.Timers.Now()) {
		return false, &protocol.Error{Code: protocol.IllegalOperation}
	}
	if err := h.admit(); err != nil {
		return false, err
	}
	taken, err = e.begin(&half, decision)
	if err != nil {
		// The transaction may be pending under a copy of its half message. A Java broker stores such a copy when it
		// checks a transaction, which may have happened while the producer was still executing it. The producer knows
		// only the position of the original. So look for a copy, and end the transaction there.
		if queueOffset, physicalOffset, ok := h.d.Transactions.JavaCopy(&half); ok {
			ofCopy := *req
			ofCopy.TranStateTableOffset = queueOffset
			ofCopy.CommitLogOffset = physicalOffset
			return h.End(&ofCopy, from, reply)
		}
	}
	return taken, err
}

// late reports whether a producer's own commit or rollback comes too late. A half message can set the time of its first
// transaction check (see transaction.Half.Immunity). As in RocketMQ, after that time the producer can end the
// transaction only by answering a check of the broker. For a half message that sets no such time, late returns false.
func (h *Sender) late(half *transaction.Half, now time.Time) bool {
	immunity, ok := half.Immunity()
	return ok &&
		now.UnixMilli()-half.Record.BornTimestamp > max(immunity, h.d.Settings().TransactionTimeout).Milliseconds()
}

func rejectTransaction(c *Settings) *protocol.Error {
	return protocol.Errorf(protocol.NoPermission, "the broker[%s] sending transaction message is forbidden", c.IP)
}

// writeHalf moves a half message to RMQ_SYS_TRANS_HALF_TOPIC. It returns a function that reports which properties must
// not be stored.
func (s *sending) writeHalf() (drop func(name []byte) bool) {
	m := &s.message
	all := &s.all
	all.PutText(message.PropTransactionID, string(s.uniqueID))
	all.PutText(message.PropRealTopic, m.Topic)
	all.PutText(message.PropRealQueueID, strconv.Itoa(int(m.QueueID)))
	m.Topic = protocol.TopicTransHalf
	m.QueueID = 0
	m.SysFlag = message.WithTransaction(m.SysFlag, 0)
	return notStoredHalf
}

// notStoredHalf reports whether a property is removed from a half message before the message is stored.
//
// The delay level is removed, because a Java broker loses half messages that have one.
//
// PropCheckTimes and PropPreparedQueueOff are removed, because they mark a copy that a Java broker has made of a
// half message. If a client could set them, this broker would take the client's message for such a copy at its next
// start. The message would then replace the half message with the same id.
func notStoredHalf(name []byte) bool {
	switch string(name) {
	case message.PropDelay, message.PropCheckTimes, message.PropPreparedQueueOff:
		return true
	}
	return notStoredDelayed(name)
}

// ending is the state of one commit or rollback, from the request to the response. It is the store.Waiter of the
// append. Values of this type are pooled.
type ending struct {
	store.Patient
	handler *Sender
	reply   redelivery.Reply
	inline  bool
	many    bool
	users   atomic.Int32 // a reference count: one for the handler, and one for the store until it calls Flush

	memory     []byte // the buffer into which the field record points
	record     message.Record
	properties []byte
	op         []byte
	// messages holds the committed message and the op message, which marks the transaction as ended. A rollback uses
	// only the op message.
	messages   [2]store.Message
	topic      string // the topic to which the message was sent, or "" if it was deleted
	committed  bool
	halfStored int64 // the store time of the half message, in Unix milliseconds
	offset     int64 // the queue offset of the half message
	duplicates []redelivery.Reply
}

var endings = sync.Pool{New: func() any { return new(ending) }}

// maxKeptRecord is the size, in bytes, of the largest record buffer that is returned to the pool.
const maxKeptRecord = 64 << 10

// done releases one reference to e. The last call returns e to the pool.
func (e *ending) done() {
	if e.users.Add(-1) != 0 {
		return
	}
	memory := e.memory
	properties := e.properties
	op := e.op
	if cap(memory) > maxKeptRecord {
		memory = nil
		properties = nil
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

// begin starts the append that stores the commit or rollback. If another request is already ending the same
// transaction, begin appends nothing. This request may then get the result of the other request's append. The
// results of begin have the same meaning as those of End.
func (e *ending) begin(half *transaction.Half, d transaction.Decision) (taken bool, err error) {
	h := e.handler
	r := half.Record
	t := h.d.Topics.GetBytes(half.Topic)
	if t != nil && t.Since <= half.First.PhysicalOffset {
		e.topic = t.TopicName
	} else if d == transaction.Commit {
		return false, topicMissing(string(half.Topic))
	}
	e.committed = d == transaction.Commit
	e.halfStored = half.First.StoreTimestamp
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
	e.users.Add(1) // the store uses e until it calls Flush
	h.d.Store.AppendTogether(messages, e)
	if !inline {
		h.d.Store.Commit()
	}
	return true, nil
}

var _ store.Waiter = (*ending)(nil)

// Appended implements store.Waiter. It ends the transaction if the commit or rollback is stored, and queues the
// responses.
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

// Flush implements store.Waiter. It writes the queued responses to their connections.
func (e *ending) Flush() {
	e.reply.Flush(e.many)
	for _, reply := range e.duplicates {
		reply.Flush(e.many)
	}
	e.done()
}
