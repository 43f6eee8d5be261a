// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package consume

import (
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/consume/longpoll"
	"github.com/goddard-mq/goddard/internal/broker/consume/permit"
	"github.com/goddard-mq/goddard/internal/broker/table/group"
	"github.com/goddard-mq/goddard/internal/broker/table/offset"
	"github.com/goddard-mq/goddard/internal/broker/table/topic"
	"github.com/goddard-mq/goddard/internal/budget"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Request is a consumer's request for the messages of one queue.
type Request struct {
	protocol.PullRequest
	Peer Peer
	// Account enforces the server's memory limit. The messages that the pull reads count against that limit until they
	// have been passed to the Reply. Account may be nil.
	Account *budget.Account
	Arrived time.Time
	Lite    bool // true if the request comes from a lite pull consumer
	// Inline is true if the pull runs on the goroutine that reads the connection, which must not block. If the pull
	// would have to read from disk, it fails with ErrWouldBlock.
	Inline bool
	// SendsFiles is true if the Reply can send messages straight from the log files to the connection (see
	// Result.InPlace). Reply.Answer may then block while it reads from disk.
	SendsFiles bool
}

// Result is the response to a pull.
type Result struct {
	Code   int32
	Remark string
	Header protocol.PullResponse
	Body   []byte // the stored records of the messages
	// InPlace, if not nil, says where the messages are in the log files. They are then sent straight from those files,
	// and not from Body. InPlace is set only if Request.SendsFiles is true.
	InPlace *store.InPlace

	// Resumed is true if the pull was postponed and has finished on another goroutine. For example, a pull is postponed
	// if it has to wait for messages or for memory, or if its filter is expensive.
	Resumed bool
	// Waited is true if the pull has waited for new messages (long polling), whether or not any arrived. Such a pull
	// always finishes on another goroutine, so Resumed is true as well.
	Waited bool
}

// Reply receives the result of a pull.
type Reply interface {
	// Answer receives the result r, which is valid only during the call. Answer must not block, with one exception: if
	// r.InPlace is set, Answer may wait for the disk while it sends the messages from the log files.
	Answer(r *Result)
}

// ErrWouldBlock means that a pull would have to read from disk, but must not block because Request.Inline is set. The
// caller should clear that field, and repeat the pull on a goroutine that may block.
var ErrWouldBlock = errors.New("the pull would block")

// attempt holds the state of one attempt to serve a pull. A pull that waits for messages makes a new attempt each time
// it wakes up. Values of this type are reused through a pool.
type attempt struct {
	// req is the pull request. In a held pull, req.QueueOffset may have moved past messages that the filter rejected.
	//
	// Do not keep the byte slices of req, such as the topic name, after this attempt. They point into the received
	// request or into attempt.names, and both buffers are reused.
	req    Request
	reader *Reader
	reply  Reply
	// held is the waiting pull that this attempt resumes. It is nil in the first attempt to serve a pull.
	held   *heldPull
	cfg    *Settings
	topic  *topic.Config
	group  *group.Config
	filter Filter
	// puller identifies the consumer, so that the broker can track its offset in broadcasting mode. In other modes,
	// puller.Client is empty.
	puller offset.Puller
	// cold is true if the pull probably reads from disk. This estimate is used only for the broker's statistics.
	cold  bool
	read  store.ReadRequest
	grant permit.Grant  // what the pull may get; the zero value if the attempt has ended before that was decided
	pause time.Duration // how long the pull must wait, for example because of the rate limit, or 0
	// inCanary is true if the consumer's group takes part in a canary release. For example, if the group
	// "billing-canary" takes 5 percent of the messages of "billing", it is true for both. See package canary.
	inCanary bool
	// wasRead is true if this attempt has read the queue. It is false if the result was set without a read.
	wasRead bool
	// rests is true if the pull should rest before it reads, and rested is true in the attempt after that rest.
	rests, rested bool
	result        store.ReadResult
	answer        Result
	names         []byte // a buffer for the group name and the topic name of a held pull
	body          []byte
	inPlace       store.InPlace
	memory        budget.Reservation
}

var attemptPool = sync.Pool{New: func() any { return new(attempt) }}

// maxKeptBody is the size, in bytes, of the largest buffer for a response body that is kept for reuse by later pulls.
const maxKeptBody = 512 << 10

func (p *attempt) release() {
	body := p.body[:0]
	if cap(body) > maxKeptBody {
		body = nil
	}
	p.inPlace.Reset()
	p.memory.Release()
	*p = attempt{body: body, inPlace: p.inPlace, names: p.names[:0]}
	attemptPool.Put(p)
}

// requested returns the offset that the client has asked for.
func (p *attempt) requested() int64 {
	if p.held != nil {
		return p.held.requested
	}
	return p.req.QueueOffset
}

// Pull serves a pull. It keeps no reference to req, except to req.Peer and req.Account.
//
// There are four cases:
//   - The request can be answered at once. Pull calls reply.Answer before it returns, possibly with an error response.
//   - The request waits for messages. Pull returns nil, and reply.Answer is called later.
//   - The connection closes while the request waits. reply.Answer is never called.
//   - Pull returns an error. reply.Answer is never called.
func (h *Reader) Pull(req *Request, reply Reply) error {
	p := attemptPool.Get().(*attempt)
	defer p.release()
	p.reader = h
	p.req = *req
	p.reply = reply
	p.cold = !req.Inline
	p.memory = req.Account.Reservation()
	return h.serve(p)
}

// serve makes one attempt to serve a new or a held pull. If it returns nil, the pull has either been answered, or is
// held and will be answered later.
func (h *Reader) serve(p *attempt) error {
	p.cfg = h.d.Settings()
	if refusal := h.admit(p); refusal != nil {
		p.refuse(refusal)
		return nil
	}
	slow, err := h.find(p)
	if err != nil {
		return err
	}
	// Store the consumer offset that the pull request carries, if any. The system group GroupSysTrans is excluded,
	// because only the broker may change its offsets.
	//
	// As in RocketMQ, CommitOffset is stored even if the response tells the consumer to continue at another offset
	// ("offset moved"). The client then commits that other offset, which replaces the one stored here.
	if p.req.SysFlag&protocol.PullCommit != 0 && p.group.GroupName != protocol.GroupSysTrans {
		h.d.Offsets.CommitBytes(p.req.Topic, p.req.Group, p.req.QueueID, p.req.CommitOffset)
	}
	if p.rests {
		if h.rest(p) {
			return nil
		}
		h.read(p)
	}
	if slow {
		err := h.d.PendingPulls.ResumeNow(&h.newHeld(p).Pull)
		switch {
		case err == nil:
			return nil
		case errors.Is(err, longpoll.ErrFull):
			return errTooManyHeld
		}
		// The broker is stopping, so the goroutines for expensive filters accept no more pulls. Answer without
		// messages.
		h.setNoMessage(p)
	}
	if p.result.Status == store.Unreadable {
		if errors.Is(p.result.Err, budget.ErrNoMemory) {
			return h.awaitMemory(p)
		}
		return fmt.Errorf("read topic %s, queue %d, offset %d: %w", p.topic.TopicName, p.req.QueueID, p.req.QueueOffset,
			p.result.Err)
	}
	h.complete(p)
	h.recordBroadcast(p)
	wait := p.req.SysFlag&protocol.PullSuspend != 0 && pullCode(p.result.Status, p.read.Offset) == protocol.PullNotFound
	if err := h.d.Role.Isolation(); wait && err != nil {
		// This master is cut off from the cluster and may have been replaced. New messages would then arrive at the new
		// master, so the pull would wait here in vain. Refuse the pull, so that the consumer looks up the master's
		// address again in the topic's route.
		p.refuse(&pullRefusal{Error: *err})
		return nil
	}
	held, err := h.hold(p, wait)
	if held || err != nil {
		return err
	}
	p.send()
	return nil
}

// find looks for the messages of a pull, and sets p.result.
//
// For a new pull with an expensive filter, find reads nothing and returns true. The caller must then run the pull on a
// separate goroutine, where it does not delay other pulls. find also reads nothing if it sets p.rests.
func (h *Reader) find(p *attempt) (slow bool, err error) {
	first := p.held == nil
	heldSlow := !first && p.held.Slow
	peerNotReading := !p.req.Inline && p.req.Peer.Backlogged()
	if peerNotReading || (heldSlow && h.d.PendingPulls.Closing()) {
		// Return no messages in two cases:
		//   - The consumer reads from its connection too slowly. Its unsent responses already pile up in the broker's
		//     memory, and it may have thousands more pulls waiting.
		//   - The broker is stopping, and the pull has an expensive filter. Evaluating the filter would delay the stop.
		h.setNoMessage(p)
		return false, nil
	}
	p.grant = h.d.Permits.Decide(p.group, p, p.read.MaxCount)
	switch p.grant.Verdict {
	case permit.Paused:
		p.pause = p.grant.RetryAfter
		h.setNoMessage(p)
		return false, nil
	case permit.Moved:
		h.setMoved(p, p.grant.Offset)
		return false, nil
	}
	if first && h.startsLate(p) {
		return false, nil
	}
	if !first && p.held.beyondEnd {
		// The pull may have arrived while there was no master, with an offset from messages that are lost. Make
		// the client pull again, because only new pulls are checked for that (see package cutover).
		h.setNoMessage(p)
		return false, nil
	}
	if first && p.filter.Slow() {
		return true, nil
	}
	if p.req.Inline && !h.inMemory(p) {
		// This goroutine reads the connection. Waiting for the disk here would delay the connection's other requests.
		return false, ErrWouldBlock
	}
	if p.grant.Verdict != permit.Allowed {
		p.pause = p.grant.RetryAfter
		h.setNoMessage(p)
		h.setPulled(p)
		return false, nil
	}
	if p.rests = h.shouldRest(p); !p.rests {
		h.read(p)
	}
	return false, nil
}

// read reads the messages that p.grant allows, and sets p.result.
func (h *Reader) read(p *attempt) {
	first := p.held == nil
	if !first && p.held.Slow && !p.cold {
		p.cold = !h.d.Store.InMemory(p.topic.TopicName, p.req.QueueID, p.req.QueueOffset)
	}
	if p.cfg.InPlace && first && p.req.SendsFiles {
		p.read.InPlace = &p.inPlace
	}
	p.read.Memory = &p.memory
	p.read.MaxCount = p.grant.Count
	p.body, p.result, p.pause = p.grant.Read(p.body[:0], &p.read)
	p.wasRead = true
	p.grant.Delivered(p.result.Count)
	h.keepOffset(p)
	h.setPulled(p)
}

// send answers the pull with the result that has been prepared in p.answer.
func (p *attempt) send() {
	p.answer.Resumed = p.held != nil
	p.answer.Waited = p.held != nil && p.held.waitedForMessages
	p.reply.Answer(&p.answer)
}

// refuse answers the pull with the error response r.
func (p *attempt) refuse(r *pullRefusal) {
	p.answer = Result{
		Code:   r.Code,
		Remark: r.Remark,
		Header: protocol.PullResponse{Refused: true, Forbidden: r.forbidden},
	}
	p.send()
}

// inMemory reports whether the pull can be served without reading the disk.
func (h *Reader) inMemory(p *attempt) bool {
	if p.topic.Growth != nil && p.grant.BehindParent(store.QueueName{Topic: p.topic.TopicName, QueueID: p.req.QueueID}) {
		return false
	}
	first, end := h.d.Store.QueueRange(p.topic.TopicName, p.req.QueueID)
	outside := p.req.QueueOffset < first || p.req.QueueOffset >= end
	return outside || h.d.Store.InMemory(p.topic.TopicName, p.req.QueueID, p.req.QueueOffset)
}

// setPulled records the offset of the group's next pull in this queue, and the connection that has pulled. This offset
// can be ahead of the committed offset, because the consumer has yet to process the messages.
func (h *Reader) setPulled(p *attempt) {
	pull := h.pullAt(p, p.result.Next)
	pull.From = p.req.QueueOffset
	unstarted := h.d.Offsets.SetPulled(p.req.Topic, p.req.Group, p.req.QueueID, pull)
	if unstarted && p.result.Min <= p.requested() && p.requested() <= max(p.result.Max, 0) {
		h.d.NewQueues.NoteFirstRead(p.topic, p.group, p.req.Peer.ID(), p.req.QueueID, p.requested())
	}
}

// pullAt converts the pull p into an offset.Pull, the record that the broker keeps of a group's last pull from a queue.
// nextOffset is the queue offset at which the consumer will continue.
func (h *Reader) pullAt(p *attempt, nextOffset int64) offset.Pull {
	return offset.Pull{
		Next:    nextOffset,
		At:      h.d.Store.TimeOfDay(),
		By:      p.req.Peer.ID(),
		Commits: p.req.SysFlag&protocol.PullCommit != 0,
		Commit:  p.req.CommitOffset,
	}
}

// setMoved sets a result that makes the consumer continue at another offset, for example after an administrator has
// reset the offset.
func (h *Reader) setMoved(p *attempt, offset int64) {
	first, end := h.d.Store.QueueRange(p.topic.TopicName, p.req.QueueID)
	p.body = p.body[:0]
	p.result = store.ReadResult{Status: store.OffsetReset, Next: offset, Min: first, Max: end}
}

// setNoMessage sets p.result to "no new message", without reading the queue. A consumer that gets this result pulls
// again from the same offset.
func (h *Reader) setNoMessage(p *attempt) {
	first, end := h.d.Store.QueueRange(p.topic.TopicName, p.req.QueueID)
	p.body = p.body[:0]
	p.result = store.ReadResult{Status: store.OffsetOverflowOne, Next: p.read.Offset, Min: first, Max: end}
}

// keepOffset changes the result "offset moved" to "no new message" if the consumer's offset may be valid at another
// replica. The consumer then asks for the same offset again.
//
// A consumer whose offset is outside the queue is normally told to move. That does harm if this broker lacks messages
// that another replica has:
//   - If it lacks the newest messages, the consumer would move back, and receive messages twice.
//   - If it lacks the oldest messages, the consumer would move forward, and skip messages.
func (h *Reader) keepOffset(p *attempt) {
	if pullCode(p.result.Status, p.read.Offset) != protocol.PullOffsetMoved {
		return
	}
	// The consumer may be ahead of this broker's last readable message, and still have a valid offset. For example:
	//  1. This broker has stored message 7, but hides it until it learns that the message is committed.
	//  2. Another replica learns that first, and delivers message 7 to the consumer.
	//  3. The consumer asks this broker for offset 8.
	//  4. This broker answers "no new message" instead of "offset moved", so the consumer stays at offset 8.
	unconfirmed := p.read.Offset > p.result.Max && p.read.Offset <= h.d.Store.NextOffset(p.read.Topic, p.read.QueueID)
	mayLag := !h.d.Role.IsMaster() && !p.cfg.CheckOffsets
	if unconfirmed || mayLag || h.d.Role.Settling() || h.d.Role.Isolation() != nil {
		p.result.Status, p.result.Next = store.OffsetOverflowOne, p.read.Offset
	}
}

// complete builds the response, p.answer, from p.result.
func (h *Reader) complete(p *attempt) {
	r := &p.result
	status := r.Status
	if status == store.OffsetOverflowOne && p.read.Offset > p.requested() {
		// While the pull was held, messages arrived, but the filter rejected all of them. So the correct status is "no
		// matched message", not "no new message".
		status = store.NoMatchedMessage
	}
	p.answer = Result{Code: pullCode(status, p.requested()), Remark: status.String()}
	p.answer.Header = protocol.PullResponse{
		NextBeginOffset: r.Next,
		MinOffset:       r.Min,
		MaxOffset:       r.Max,
		HasSysFlags:     true,
		TopicSysFlag:    p.topic.TopicSysFlag,
		GroupSysFlag:    p.group.GroupSysFlag,
	}
	if p.cfg.SlaveRead {
		p.answer.Header.SuggestBrokerID = p.group.BrokerID
		// A consumer that is far behind is normally told to pull from a slave. There are two exceptions:
		//   - Its group has a rate limit. The slave would apply the limit separately, so the group would get twice its
		//     rate.
		//   - Its group takes part in a canary release. Only the master serves these groups.
		if r.SuggestSlave && !p.grant.HasRate && !p.inCanary {
			p.answer.Header.SuggestBrokerID = p.group.WhichBrokerWhenConsumeSlowly
		}
	}
	if r.Err != nil {
		p.answer.Remark = r.Err.Error()
	}
	if r.Status == store.Found {
		p.answer.Body = p.body
		if p.inPlace.Len() > 0 {
			p.answer.InPlace = &p.inPlace
		}
		h.count(p)
	}
}

// count adds the messages of the response to the statistics.
func (h *Reader) count(p *attempt) {
	group := p.group.GroupName
	topic := p.topic.TopicName
	messages := p.result.Count
	bytes := len(p.body) + p.inPlace.Len()
	h.d.Pacer.Delivered(messages)
	h.d.Stats.Get(group, topic, messages, bytes)
	h.d.Stats.GetTook(group, topic, p.read.QueueID, time.Since(p.req.Arrived))
	if p.cold {
		h.d.Stats.GetFromDisk(group, topic, messages, bytes)
	}
}

// pullCode returns the response code for the status of a read at an offset.
func pullCode(s store.ReadStatus, offset int64) int32 {
	switch s {
	case store.Found:
		return protocol.Success
	case store.MessageWasRemoving, store.NoMatchedMessage:
		return protocol.PullRetryImmediately
	case store.NoMatchedLogicQueue, store.NoMessageInQueue:
		if offset != 0 {
			return protocol.PullOffsetMoved
		}
		return protocol.PullNotFound
	case store.OffsetFoundNull, store.OffsetOverflowOne:
		return protocol.PullNotFound
	case store.Unreadable:
		return protocol.SystemError
	}
	return protocol.PullOffsetMoved
}
