// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package produce

import (
	"errors"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/deferred/redelivery"
	"github.com/goddard-mq/goddard/internal/broker/deferred/timer"
	"github.com/goddard-mq/goddard/internal/broker/deferred/transaction"
	"github.com/goddard-mq/goddard/internal/broker/table/stats"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

var errNoHalf = &protocol.Error{Code: protocol.SystemError, Remark: string(protocol.ErrNoHalf)}

// End handles a producer's decision on a transaction: commit, rollback or "not known yet". In the last case, the
// transaction stays pending. Once a commit or rollback has succeeded, it cannot be changed.
//
// The result "taken" says who responds to the client:
//   - If it is true, End takes care of the response, which it sends through the given Reply.
//   - If it is false, the response is left to the caller. A nil error means success. ErrWouldBlock means that the
//     caller must repeat the request without from.Inline.
func (h *Sender) End(req *protocol.EndTransactionRequest, from Origin, reply redelivery.Reply) (taken bool, err error) {
	if !h.d.Role.IsMaster() {
		return false, &protocol.Error{
			Code:   protocol.SlaveNotAvailable,
			Remark: "Transaction message is not supported by a slave",
		}
	}
	// The broker sometimes moves a half message to the end of the log, so that an old log file can be deleted (see
	// package relocate). If that is happening now, wait and try again. Returning an error would not work: most producers
	// never read the response to a commit or rollback, so they would not send the request again.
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

// These times apply while Sender.End waits for a half message that is being moved to the end of the log.
const (
	movePoll = 2 * time.Millisecond // the pause between two attempts
	moveWait = 2 * time.Second      // the limit for all pauses together
)

// endAt does the work of End for the half message at the physical offset halfOffset.
func (h *Sender) endAt(
	halfOffset int64, req *protocol.EndTransactionRequest, from Origin, reply redelivery.Reply,
) (taken bool, err error) {
	if from.Inline && !h.d.Store.RecordInMemory(halfOffset) {
		return false, ErrWouldBlock
	}
	e := endings.Get().(*ending)
	defer e.done()
	e.users.Store(1)
	e.handler = h
	e.reply = reply
	e.inline = from.Inline
	half, err := e.read(halfOffset, req)
	if err != nil {
		return false, err
	}
	decision := transaction.Decision(req.CommitOrRollback)
	if req.FromTransactionCheck {
		if err := h.d.Transactions.AdmitAnswer(from.Conn, &half, decision); err != nil {
			return false, err
		}
	}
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
	if !req.FromTransactionCheck && h.tooLateToEnd(&half, h.d.Timers.Now()) {
		return false, &protocol.Error{Code: protocol.IllegalOperation}
	}
	if err := h.admit(); err != nil {
		return false, err
	}
	taken, err = e.begin(&half, decision)
	if err != nil {
		// The producer may have named an outdated position of the half message:
		//  1. A Java broker ran on this store earlier, and checked the transaction.
		//  2. For that check, it replaced the half message with a copy at a new position.
		//  3. The producer knows only the old position, so its request fails.
		//
		// If such a copy exists, repeat the request with the position of the copy.
		if queueOffset, physicalOffset, ok := h.d.Transactions.JavaCopy(&half); ok {
			ofCopy := *req
			ofCopy.TranStateTableOffset = queueOffset
			ofCopy.CommitLogOffset = physicalOffset
			return h.End(&ofCopy, from, reply)
		}
	}
	return taken, err
}

// tooLateToEnd reports whether a producer has missed the deadline to commit or roll back a transaction. As in RocketMQ,
// the producer must then wait until the broker checks the transaction, and send its decision as the answer.
//
// There is a deadline only if the producer has given the half message an immunity time, which is a delay before the
// first check. The deadline is then the message's creation time plus the immunity time or the transaction timeout,
// whichever is longer.
func (h *Sender) tooLateToEnd(half *transaction.Half, now time.Time) bool {
	immunity, ok := half.Immunity()
	return ok &&
		now.UnixMilli()-half.Record.BornTimestamp > max(immunity, h.d.Settings().TransactionTimeout).Milliseconds()
}

func rejectTransaction(c *Settings) *protocol.Error {
	return protocol.Errorf(protocol.NoPermission, "the broker[%s] sending transaction message is forbidden", c.IP)
}

// writeHalf readdresses a half message to the system topic RMQ_SYS_TRANS_HALF_TOPIC, and saves its real topic and queue
// in its properties. The returned function reports whether a property must be left out when the message is stored.
func (s *sending) writeHalf() (drop func(name []byte) bool) {
	m := &s.message
	all := &s.all
	all.PutText(message.PropTransactionID, string(s.uniqueID))
	all.PutText(message.PropRealTopic, m.Topic)
	all.PutText(message.PropRealQueueID, strconv.Itoa(int(m.QueueID)))
	drop = func(name []byte) bool { return notStoredHalf(name) || string(name) == message.PropHalfDeliverMs }
	if s.due > 0 {
		all.PutText(message.PropHalfDeliverMs, strconv.FormatInt(s.due, 10))
		s.writeHandle()
		drop = notStoredHalf
	}
	m.Topic = protocol.TopicTransHalf
	m.QueueID = 0
	m.SysFlag = message.WithTransaction(m.SysFlag, 0)
	return drop
}

// notStoredHalf reports whether the broker removes the named property from a half message before storing the message.
func notStoredHalf(name []byte) bool {
	switch string(name) {
	case message.PropDelay, message.PropCheckTimes, message.PropPreparedQueueOff:
		// PropDelay is the delay level. A Java broker may later start on this store, and would never deliver a half
		// message that has a delay level or a delivery time. So both become PropHalfDeliverMs.
		//
		// Only a broker may set the other two properties. A Java broker sets them when it checks a transaction and
		// stores a new copy of the half message. If clients could set them, one client could overwrite another client's
		// half message:
		//  1. Client A sends a half message.
		//  2. Client B sends a half message with the same id, and sets PropCheckTimes.
		//  3. At its next start, Goddard mistakes B's message for a Java broker's copy, and uses it in place of A's.
		return true
	}
	return notStoredDelayed(name)
}

// ending holds the state of one request to commit or roll back a transaction. It implements store.Waiter, so that it
// can send the response when the store has written the decision to the log. Values of this type are pooled.
type ending struct {
	store.Patient
	handler *Sender
	reply   redelivery.Reply
	inline  bool
	many    bool
	// users is the reference count of this struct. When it drops to 0, the struct is reused for another request. The
	// request handler holds one reference. During an append, the store holds a second one, which the callback
	// ending.Flush releases.
	users atomic.Int32

	// memory holds the bytes of the half message. The decoded e.record points into them.
	memory     []byte
	record     message.Record
	properties []byte
	op         []byte
	// messages holds the committed message and the op message, which marks the transaction as ended. A rollback uses
	// only the op message.
	messages   [2]store.Message
	topic      string // the topic to which the message was sent, or "" if that topic was deleted
	committed  bool
	halfStored int64 // the store time of the half message, in Unix milliseconds
	offset     int64 // the queue offset of the half message
	duplicates []redelivery.Reply
}

var endings = sync.Pool{New: func() any { return new(ending) }}

// maxKeptRecord limits the memory that the pool "endings" holds. A buffer for a half message is reused only if it has
// at most this many bytes.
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

// begin starts to append the decision d, a commit or a rollback, to the log. It returns true if the response will be
// sent later, through e.reply. If it returns false, the caller must send the response: the returned error, or success
// if the error is nil.
//
// If an earlier request with the same decision is still being stored, begin appends nothing and returns true. Both
// requests then get the same response.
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
	// A rollback appends only an op (operation) message, which marks the transaction as ended. A commit appends two
	// messages together: the message that consumers receive, and the op message.
	e.messages[1] = transaction.Op(r.QueueOffset, h.d.StoreHost, e.op[:0])
	e.op = e.messages[1].Body
	messages := e.messages[1:]
	if d == transaction.Commit {
		half.QueueID = h.d.Topics.QueueFor(e.topic, half.QueueID)
		e.messages[0] = half.Final(e.topic, e.properties[:0])
		if half.Due > h.d.Timers.Now().UnixMilli() {
			half.Postpone(&e.messages[0], timer.SlotOf(half.Due, h.d.Settings().Timer.Precision))
		}
		e.properties = e.messages[0].Properties
		messages = e.messages[:]
	}
	inline := e.inline
	h.inFlight.Add(1)
	// The store may call e.Appended and e.Flush after begin has returned. Raise e's reference count, so that e is not
	// reused for another request before then. e.Flush lowers the count again.
	e.users.Add(1)
	h.d.Store.AppendTogether(messages, e)
	if !inline {
		h.d.Store.Commit()
	}
	return true, nil
}

var _ store.Waiter = (*ending)(nil)

// Appended queues the response to a commit or rollback. The store calls it with the outcome of the append.
func (e *ending) Appended(a *store.Appended) {
	h := e.handler
	h.inFlight.Add(-1)
	e.many = a.GroupSize >= manyAnswers
	switch {
	case !a.Status.Stored():
	case e.committed:
		h.d.Stats.Put(e.messages[0].Topic, stats.Transaction, 1, RecordSize(&e.messages[0]))
		h.d.Stats.Committed(e.topic, time.Duration(a.StoreTimestamp-e.halfStored)*time.Millisecond)
	case e.topic != "":
		h.d.Stats.RolledBack(e.topic)
	}
	if a.Unconfirmed() {
		// The decision is in the log, but the replicas have not confirmed it. The transaction stays pending. If the
		// client has repeated its request during the append, these duplicate requests wait for the confirmation.
		h.d.Transactions.Unconfirmed(e.offset)
	} else {
		// The transaction ends if the append has succeeded, and otherwise stays pending. If the client has repeated its
		// request during the append, these duplicate requests get the same response as the first one.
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
