// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package pop

import (
	"context"
	"math"
	"math/bits"
	"slices"

	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

var (
	errReplaced = &protocol.Error{Code: protocol.NoMessage,
		Remark: "the receipt handle was replaced: the message was delivered again, or its invisible time was changed"}
	errExpired = &protocol.Error{Code: protocol.NoMessage,
		Remark: "the receipt handle is not valid any more: the message is acknowledged, or its invisible time is over"}
)

// parse returns the queue and the handle that a request names.
func parse(h *protocol.AckHeader) (key, protocol.ReceiptHandle, error) {
	handle, err := protocol.ParseReceiptHandle(h.ExtraInfo)
	if err != nil {
		return key{}, handle, protocol.Errorf(protocol.MessageIllegal, "extraInfo %.200q is no receipt handle", h.ExtraInfo)
	}
	group, err := groupOfHandle(h.ConsumerGroup, handle.ReviveQueue)
	if err != nil {
		return key{}, handle, err
	}
	if h.LiteTopic != "" {
		return key{name{group, protocol.LiteQueue(h.Topic, h.LiteTopic)}, 0}, handle, nil
	}
	return key{name{group, h.Topic}, h.QueueID}, handle, nil
}

// checkPlace returns an error if there is no such queue. It also returns the offsets of the queue.
func (s *Service) checkPlace(k key, from Peer) (first, end int64, err error) {
	t := s.d.Topics.Get(k.topic)
	if t == nil {
		return 0, 0, topicMissing(k.topic)
	}
	if k.id < 0 || k.id >= t.ReadQueueNums {
		return 0, 0, illegalQueue(protocol.MessageIllegal, t, k.id, from)
	}
	first, end = s.d.Store.QueueRange(k.topic, k.id)
	return first, end, nil
}

// lockForChange locks s.mu, unless it returns an error.
func (s *Service) lockForChange() error {
	if err := s.admit(); err != nil {
		return err
	}
	s.mu.Lock()
	err := s.changeableLocked()
	if err != nil {
		s.mu.Unlock()
	}
	return err
}

// ackLocked acknowledges a message. wake reports whether pops may have waited for that.
func (s *Service) ackLocked(q *queue, offset, popTime int64, as EventKind) (state handleState, wake bool) {
	if q == nil {
		return unknown, false
	}
	limited := s.spareLocked(q) <= 0
	l, _ := q.leases.get(offset)
	if state = s.table.ack(q, offset, popTime); state != current {
		return state, false
	}
	s.traceEnd(as, q.key, l)
	s.publishLocked(q)
	return state, limited || q.keys != nil || q.ordered && !q.locked(&demand{ordered: true, retries: math.MaxInt32}, s.d.Now())
}

// StartAck acknowledges a message. If the error is nil, w is notified when that is committed. Otherwise w is never called.
// Acknowledging a message again is no error. StartAck blocks only if Started reports false.
func (s *Service) StartAck(h *protocol.AckHeader, from Peer, w Waiter) error {
	k, handle, err := parse(h)
	if err == nil {
		err = s.lockForChange()
	}
	if err != nil {
		return err
	}
	as := Acknowledged
	if h.Failed {
		as = Failed
	}
	state, wake := s.ackLocked(s.currentLocked(k), h.Offset, handle.PopTime, as)
	if state != current {
		s.unlock()
		if err := s.checkStaleAck(k, h.Offset, state, handle.Ordered(), from); err != nil {
			return err
		}
		if h.Strict {
			return errExpired
		}
		s.mu.Lock() // the first ack may not be committed yet
		// This broker expects no acknowledgement for the message. Another broker may have become the master and
		// delivered it. So before answering with success, write to the log to confirm that this broker is still the
		// master.
		s.journal.forceWrite = true
	}
	s.commitAndUnlock(w)
	if wake {
		s.unlocked(k.name)
	}
	return nil
}

// checkStaleAck returns the error for an ack that has ended no lease, or nil if it is harmless.
func (s *Service) checkStaleAck(k key, offset int64, state handleState, ordered bool, from Peer) error {
	first, end, err := s.checkPlace(k, from)
	switch {
	case err != nil:
		return err
	case offset < first || offset > end:
		return protocol.Errorf(protocol.NoMessage, "offset is illegal, key:%s@%d, commit:%d, store:%d~%d", k.topic, k.id, offset, first, end)
	case state == replaced:
		return errReplaced
	case state == unknown && ordered && !s.wasReleased(k, offset):
		return protocol.Errorf(protocol.MessageIllegal, "offset %d of topic %s, queue %d is not in flight", offset, k.topic, k.id)
	}
	return nil
}

// Ack is like StartAck, but blocks until the ack is committed or ctx ends.
func (s *Service) Ack(ctx context.Context, h *protocol.AckHeader) error {
	done := make(chanWaiter, 1)
	if err := s.StartAck(h, localPeer(nil), done); err != nil {
		return err
	}
	return done.wait(ctx)
}

// chanWaiter is a Waiter for a goroutine. It has room for one element.
type chanWaiter chan error

func (c chanWaiter) Committed(err error) { c <- err }
func (chanWaiter) Flush()                {}

func (c chanWaiter) wait(ctx context.Context) error {
	select {
	case err := <-c:
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}

// maxBatchAck is the largest number of messages in a batch ack.
const maxBatchAck = 65536

// StartBatchAck is like StartAck for many messages. As in RocketMQ, entries that end no lease are no error. Unless results is
// nil, it gets a byte for each message before w is notified, see protocol.BatchAckBody.Reported.
func (s *Service) StartBatchAck(acks []protocol.BatchAck, results *[]byte, w Waiter) error {
	count := 0
	for i := range acks {
		for _, b := range acks[i].Bits {
			count += bits.OnesCount8(b)
		}
	}
	switch {
	case len(acks) == 0:
		return &protocol.Error{Code: protocol.NoMessage}
	case max(count, len(acks)) > maxBatchAck:
		return protocol.Errorf(protocol.InvalidParameter, "a batch can acknowledge at most %d messages", maxBatchAck)
	}
	keys := make([]key, len(acks))
	for i, a := range acks { // An invalid entry must fail the request before any lease has ended.
		mark, _ := protocol.ParseRetryMark(a.Retry)
		group, err := groupOfHandle(a.ConsumerGroup, a.ReviveQueue)
		if err != nil {
			return err
		}
		keys[i] = key{name{group, mark.Topic(a.ConsumerGroup, a.Topic)}, a.QueueID}
	}
	var woken []name
	ended := make([]byte, 0, count)
	for i, k := range keys {
		a := &acks[i]
		offsets := ackedOffsets(a)
		if err := s.lockForChange(); err != nil {
			return err
		}
		q, wake := s.currentLocked(k), false
		for _, offset := range offsets {
			state, woke := s.ackLocked(q, offset, a.PopTime, Acknowledged)
			wake = wake || woke
			if state == current {
				ended = append(ended, protocol.AckEnded)
			} else {
				ended = append(ended, 0)
			}
		}
		s.unlock()
		if wake {
			woken = append(woken, k.name)
		}
	}
	if results != nil {
		*results = ended
	}
	s.mu.Lock()
	s.journal.forceWrite = s.journal.forceWrite || slices.Contains(ended, 0)
	s.commitAndUnlock(w)
	for _, n := range woken {
		s.unlocked(n)
	}
	return nil
}

func ackedOffsets(a *protocol.BatchAck) (offsets []int64) {
	for i, b := range a.Bits {
		for ; b != 0; b &= b - 1 {
			offsets = append(offsets, a.StartOffset+int64(i*8+bits.TrailingZeros8(b)))
		}
	}
	return offsets
}

// StartChange changes the invisible time of a message, and sets the fields of its new handle in resp. With a holder, it may block.
// Otherwise it is like StartAck.
func (s *Service) StartChange(h *protocol.ChangeInvisibleHeader, from Peer, resp *protocol.ChangeInvisibleResponse, w Waiter) error {
	k, handle, err := parse(&h.AckHeader)
	if err == nil {
		err = checkInvisible(h.InvisibleTime)
	}
	if len(h.Holder) > maxHolder {
		err = protocol.Errorf(protocol.InvalidParameter, "holder has %d bytes, at most %d are allowed", len(h.Holder), maxHolder)
	}
	holder := h.Holder
	if holder != "" && err == nil && (s.admit() != nil || !s.d.StoresHolders()) { // only a master may raise the format
		holder = ""
	}
	if err == nil {
		err = s.lockForChange()
	}
	if err != nil {
		return err
	}
	r := renewal{h.InvisibleTime, h.Suspend, h.KeepHandle, holder, s.holderOf(k.name, h.Holder)}
	l, state := s.table.renew(s.currentLocked(k), h.Offset, handle.PopTime, r, s.d.Now())
	if state == current {
		*resp = protocol.ChangeInvisibleResponse{PopTime: l.popTime, InvisibleTime: l.visibleAt - l.popTime, ReviveQueue: handle.ReviveQueue}
		s.commitAndUnlock(w)
		return nil
	}
	s.unlock()
	first, end, err := s.checkPlace(k, from)
	switch {
	case err != nil:
		return err
	case h.Offset < first || h.Offset >= end:
		return &protocol.Error{Code: protocol.NoMessage}
	case state == replaced:
		return errReplaced
	}
	return errExpired
}

// ChangeInvisible is like StartChange, but blocks until the change is committed or ctx ends.
func (s *Service) ChangeInvisible(ctx context.Context, h *protocol.ChangeInvisibleHeader) (resp protocol.ChangeInvisibleResponse, err error) {
	done := make(chanWaiter, 1)
	if err = s.StartChange(h, localPeer(nil), &resp, done); err == nil {
		err = done.wait(ctx)
	}
	return resp, err
}
