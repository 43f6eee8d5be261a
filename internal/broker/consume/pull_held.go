// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package consume

import (
	"errors"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/longpoll"
	"github.com/goddard-mq/goddard/internal/broker/offset"
	"github.com/goddard-mq/goddard/internal/budget"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// maxHold is the longest time that a pull is held. RocketMQ's clients request 15 to 30 s.
const maxHold = 10 * time.Minute

var errTooManyHeld = &protocol.Error{
	Code:   protocol.SystemBusy,
	Remark: "[OVERLOAD]system busy, start flow control for a while, too many pulls are held",
}

// heldPull is a pull that waits, for example for a message to arrive, and is answered later.
type heldPull struct {
	longpoll.Pull
	reader   *Reader
	peer     Peer
	account  *budget.Account
	memory   *memoryWaiter // nil until the pull has to wait for memory
	reply    Reply
	group    string
	filter   Filter
	maxCount int32
	large    int32  // a copy of protocol.PullRequest.LargeMessages
	client   string // the client id in broadcasting mode, copied from pulling.puller
	proxied  bool

	// requested is the queue offset that the client has asked for. The embedded Pull.Offset has the same value at
	// first. It then advances past the messages that did not match the SQL92 expression.
	requested  int64
	until      int64 // the latest time at which the pull is answered, in Unix nanoseconds
	maySuspend bool
	waiting    bool // true after an attempt has found no message
}

// newHeld returns a copy of the pull that stays valid after the request is handled.
func (h *Reader) newHeld(p *pulling) *heldPull {
	timeout := time.Duration(min(max(p.req.SuspendTimeout, 0), maxHold.Milliseconds())) * time.Millisecond
	if !p.cfg.LongPolling {
		timeout = p.cfg.ShortPolling
	}
	held := &heldPull{
		reader:     h,
		peer:       p.req.Peer,
		account:    p.req.Account,
		reply:      p.reply,
		group:      p.group.GroupName,
		filter:     p.filter,
		maxCount:   p.req.MaxMessages,
		large:      p.req.LargeMessages,
		client:     p.puller.Client,
		proxied:    p.puller.Proxied,
		requested:  p.req.QueueOffset,
		maySuspend: p.req.SysFlag&protocol.PullSuspend != 0,
	}
	held.Pull = longpoll.Pull{
		Topic:        p.topic.TopicName,
		QueueID:      p.req.QueueID,
		ConnID:       p.req.Peer.ID(),
		Offset:       p.req.QueueOffset,
		Deadline:     longpoll.Now() + int64(timeout),
		DeadlineOnly: !p.cfg.LongPolling,
		Owner:        held,
		Slow:         p.filter.Slow(),
	}
	held.until = held.Deadline
	if !held.filter.MatchesAll() && !held.filter.NeedsProperties() {
		held.Pull.Filter = &held.filter
	}
	return held
}

// hold decides whether a pull is held instead of answered, and reports whether it has held the pull. The parameter
// wait is true if the attempt found no message and the client wants to wait.
//
// A pull that was held before is held again in only two cases: its consumer group has reached its rate limit, or
// its SQL92 expression has matched no message. In the second case, the next attempt continues after the messages
// that did not match, so that the expression is evaluated only once for each message. Only these attempts evaluate
// the expression. The goroutine that writes the log and announces new messages never does.
func (h *Reader) hold(p *pulling, wait bool) (ok bool, err error) {
	held := p.held
	switch {
	case held == nil && wait:
		held = h.newHeld(p)
		// The offset lies before the start of this slave's queue (see keepOffset), so a new message at the end of the
		// queue would not make the offset readable. Resume the pull only at its deadline.
		if p.result.Min > p.read.Offset {
			held.DeadlineOnly = true
		}
	case wait && p.pause > 0 && longpoll.Now() < held.until:
	case held == nil || !p.wasRead || !held.filter.NeedsProperties() || longpoll.Now() >= held.Deadline:
		return false, nil
	case held.waiting && p.result.Status == store.NoMatchedMessage:
		// The expression has matched none of the new messages. Hold the pull again, but answer it earlier than planned.
		// The client needs a response to move its own offset past these messages.
		if held.Offset == held.requested {
			held.Deadline = min(held.Deadline, longpoll.Now()+int64(longpoll.DefaultMissDelay))
		}
		held.Offset = p.result.Next
	case !wait:
		return false, nil
	}
	if p.pause > 0 {
		held.Deadline = min(held.until, longpoll.Now()+int64(p.pause))
		held.DeadlineOnly = true
	}
	wasWaiting := held.waiting
	held.waiting = true
	err = h.addPending(held)
	if err == nil {
		return true, nil
	}
	held.waiting = wasWaiting
	if !wasWaiting && errors.Is(err, longpoll.ErrFull) {
		return false, errTooManyHeld
	}
	return false, nil // answer now, because the pull has already waited or the broker is stopping
}

// addPending adds a pull to the pending pulls. Then it checks again for messages, because a message may have arrived
// between the read and the addition.
func (h *Reader) addPending(held *heldPull) error {
	// Copy these fields before calling Hold. After that call, another goroutine may resume the pull and change them.
	conn := held.peer
	offset := held.Offset
	quiet := held.DeadlineOnly
	if err := h.d.PendingPulls.Hold(&held.Pull); err != nil {
		return err
	}
	if _, end := h.d.Store.QueueRange(held.Topic, held.QueueID); end > offset && !quiet {
		h.d.PendingPulls.Wake(&held.Pull)
	}
	// When a connection closes, DropConn removes its pulls. If that happened just before this pull was added, this pull
	// was missed. So call DropConn again.
	if conn.Closed() {
		h.d.PendingPulls.DropConn(conn.ID())
	}
	return nil
}

// maxFilterTime limits how long one read evaluates a filter. After this time the read ends, and the response says where
// the next pull continues.
const maxFilterTime = 20 * time.Millisecond

// Resume implements longpoll.Owner. It makes another attempt to serve the pull.
func (held *heldPull) Resume() {
	if held.peer.Closed() {
		return
	}
	p := pullings.Get().(*pulling)
	defer p.release()
	p.held = held
	p.reply = held.reply
	p.filter = held.filter
	p.memory = held.takeMemory()
	p.names = append(append(p.names, held.group...), held.Topic...)
	p.req = Request{Peer: held.peer, Arrived: time.Now(), PullRequest: protocol.PullRequest{
		Group:         p.names[:len(held.group)],
		Topic:         p.names[len(held.group):],
		QueueID:       held.QueueID,
		QueueOffset:   held.Offset,
		MaxMessages:   held.maxCount,
		LargeMessages: held.large,
	}}
	if held.maySuspend {
		p.req.SysFlag = protocol.PullSuspend
	}
	p.puller = offset.Puller{
		Topic:   held.Topic,
		Group:   held.group,
		Client:  held.client,
		Queue:   held.QueueID,
		Proxied: held.proxied,
	}
	if err := held.reader.serve(p); err != nil {
		refusal, ok := errors.AsType[*protocol.Error](err)
		if !ok {
			refusal = &protocol.Error{Code: protocol.SystemError, Remark: err.Error()}
		}
		p.refuse(&pullRefusal{Error: *refusal})
	}
}
