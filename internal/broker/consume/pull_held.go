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
	// large is a higher limit on the number of messages per pull, which only Goddard's clients request (LargeMessages).
	// If it is greater than maxCount, it replaces maxCount, and may exceed the broker's default limit.
	large int32
	// client is the consumer's client id. It is set only in broadcasting mode.
	client  string
	proxied bool
	// proxyClient is the id of the client for which a proxy pulls, or "".
	proxyClient string

	// requested is the queue offset that the client has asked for. It never changes. In contrast, the embedded
	// Pull.Offset advances past the messages that the SQL92 filter rejects while the pull is held.
	requested  int64
	until      int64 // the end of the pull's timeout, on the clock of longpoll.Now; Pull.Deadline may be earlier
	maySuspend bool
	// waiting is true once the pull has waited for messages. It is false if the pull has waited only for memory, or for
	// a goroutine that runs slow filters.
	waiting bool
}

// newHeld creates the state of a pull that has to wait, for example for messages or for memory. It copies what is
// needed to run the pull again later, because p and the request's buffer are reused as soon as the first run ends.
func (h *Reader) newHeld(p *pulling) *heldPull {
	timeout := time.Duration(min(max(p.req.SuspendTimeout, 0), maxHold.Milliseconds())) * time.Millisecond
	if !p.cfg.LongPolling {
		timeout = p.cfg.ShortPolling
	}
	held := &heldPull{
		reader:      h,
		peer:        p.req.Peer,
		account:     p.req.Account,
		reply:       p.reply,
		group:       p.group.GroupName,
		filter:      p.filter,
		maxCount:    p.req.MaxMessages,
		large:       p.req.LargeMessages,
		client:      p.puller.Client,
		proxied:     p.req.RequestSource == protocol.SourceProxyBroadcast,
		proxyClient: p.proxyClient(),
		requested:   p.req.QueueOffset,
		maySuspend:  p.req.SysFlag&protocol.PullSuspend != 0,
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

// hold decides whether a pull is answered now or later. If later, it adds the pull to the pending pulls and returns
// true. If it returns false, the caller must answer the pull.
//
// The caller has just tried to read messages for the pull. The argument "wait" is true if the caller has found no
// message and the client has asked for long polling.
//
// A pull that has already waited once is normally answered. It waits again in these cases:
//   - The broker must not deliver messages now, for example because the consumer group has reached its rate limit.
//   - An operator has paused the consumer.
//   - The pull's SQL92 filter has rejected all new messages.
//   - A canary release divides the messages between several consumer groups, and all new messages are meant for the
//     other groups (see package canary).
//
// The SQL92 filter runs when the pull wakes up and reads the queue, never on the goroutine that writes the log. Each
// read starts after the messages that were already rejected, so the filter checks each message only once.
func (h *Reader) hold(p *pulling, wait bool) (ok bool, err error) {
	held := p.held
	switch {
	case held == nil && wait:
		held = h.newHeld(p)
		// If the pull asks for messages older than this broker's first message, a new message does not help it. So
		// resume it only when its timeout ends. The consumer was not told to skip the old messages, because another
		// replica may still have them (see Reader.keepOffset).
		if p.result.Min > p.read.Offset {
			held.DeadlineOnly = true
		}
	case wait && p.pause > 0 && longpoll.Now() < held.until:
	case held == nil || !p.wasRead || !p.filtersRecords() || longpoll.Now() >= held.Deadline:
		return false, nil
	case held.waiting && p.result.Status == store.NoMatchedMessage:
		// New messages have arrived, but the SQL92 filter or the rules of a canary release have rejected all of them.
		// Keep holding the pull, and let the next attempt start after the rejected messages.
		//
		// Answer at most DefaultMissDelay after the first rejection, even if the pull's timeout is longer. The response
		// lets the client move its offset past the rejected messages. Until then, they count as lag.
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
	// The pull cannot be held, because the broker is stopping or holds too many pulls. Let the caller answer it now.
	return false, nil
}

// addPending adds a pull to the pulls that wait for messages. Then it checks the queue again, because a message that
// arrived just before the pull was added would not wake the pull.
func (h *Reader) addPending(held *heldPull) error {
	// Copy three fields of the pull now. Once PendingPulls.Hold has been called, another goroutine may resume the pull
	// and change them.
	conn := held.peer
	offset := held.Offset
	quiet := held.DeadlineOnly
	if err := h.d.PendingPulls.Hold(&held.Pull); err != nil {
		return err
	}
	if _, end := h.d.Store.QueueRange(held.Topic, held.QueueID); end > offset && !quiet {
		h.d.PendingPulls.Wake(&held.Pull)
	}
	// The connection may have closed just before the call of Hold above. The cleanup of the connection's pulls has then
	// already run, and has missed this pull. So repeat the cleanup.
	if conn.Closed() {
		h.d.PendingPulls.DropConn(conn.ID())
	}
	return nil
}

// maxFilterTime limits how long one read evaluates a filter. After this time the read ends, and the response says where
// the next pull continues.
const maxFilterTime = 20 * time.Millisecond

// Resume makes another attempt to serve the held pull. longpoll.PendingPulls calls it when a message arrives or the
// pull's timeout ends.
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
