// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// LOCK_BATCH_MQ (41), UNLOCK_BATCH_MQ (42): a client locks queues for ordered consumption, so that no other member of its group
// consumes them.
//
// Not supported: lockInStrictMode, which also asks the other brokers of the broker group.

package clients

import (
	"slices"

	"github.com/goddard-mq/goddard/internal/broker/consume/inorder"
	"github.com/goddard-mq/goddard/internal/broker/handler"
	"github.com/goddard-mq/goddard/internal/broker/state"
	"github.com/goddard-mq/goddard/internal/broker/table/group"
	"github.com/goddard-mq/goddard/internal/broker/table/nametable"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// LockHandler serves the requests above.
type LockHandler struct {
	state.Core
	Broker  string // name
	Locks   *group.Locks
	InOrder *inorder.Table
}

// Lock serves protocol.LockBatchMQ.
func (h *LockHandler) Lock(x *remoting.Exchange) (*remoting.Command, error) {
	var req protocol.LockBatchBody
	if err := handler.DecodeBody(x, &req); err != nil {
		return nil, err
	}
	if n := len(req.ClientID); n > MaxClientID {
		return nil, protocol.Errorf(protocol.InvalidParameter, "the client id has %d bytes, at most %d are allowed", n, MaxClientID)
	}
	if !nametable.ValidGroup(req.ConsumerGroup) {
		return nil, protocol.Errorf(protocol.InvalidParameter, "%.64q is not the name of a group", req.ConsumerGroup)
	}
	if h.Members.Consumers(req.ConsumerGroup).Paused(h.Groups.Get(req.ConsumerGroup), req.ClientID) {
		// The locks that the member has stay until it releases them or they expire, because it may still be consuming.
		req.MQSet = nil
	}
	if _, model, _ := h.Members.Joined(req.ConsumerGroup, req.ClientID); model == protocol.Broadcasting {
		// Each broadcasting member reads all queues, so it needs no lock. Java asks for one if its listener is orderly.
		granted := append([]protocol.MessageQueue{}, h.lockable(req.MQSet)...)
		return handler.JSON(protocol.LockBatchResponse{LockOKMQSet: granted}), nil
	}
	held := h.Locks.Lock(req.ConsumerGroup, req.ClientID, h.lockable(req.MQSet), x.Arrived)
	for _, q := range held {
		h.InOrder.NoteOrdered(q.Topic, req.ConsumerGroup)
	}
	return h.whenCommitted(x, handler.JSON(protocol.LockBatchResponse{LockOKMQSet: held})), nil
}

const maxBrokerName = 255

// UncheckedLocks is the number of locks up to which clients can lock any queue, as in RocketMQ. If there are more, only queues
// that this broker has can be locked, so that invented queues do not use up all locks.
const UncheckedLocks = 10_000

// lockable returns those of the queues that can be locked.
func (h *LockHandler) lockable(queues []protocol.MessageQueue) []protocol.MessageQueue {
	unchecked := h.Locks.Len()+len(queues) <= UncheckedLocks
	return slices.DeleteFunc(queues, func(q protocol.MessageQueue) bool {
		if unchecked {
			return !nametable.ValidTopic(q.Topic) || len(q.BrokerName) > maxBrokerName
		}
		c := h.Topics.Get(q.Topic)
		return c == nil || q.BrokerName != h.Broker || q.QueueID < 0 || q.QueueID >= max(c.ReadQueueNums, c.WriteQueueNums)
	})
}

// Unlock serves protocol.UnlockBatchMQ.
func (h *LockHandler) Unlock(x *remoting.Exchange) (*remoting.Command, error) {
	var req protocol.LockBatchBody
	if err := handler.DecodeBody(x, &req); err != nil {
		return nil, err
	}
	h.Locks.Unlock(req.ConsumerGroup, req.ClientID, req.MQSet)
	return h.whenCommitted(x, handler.OK), nil
}

// whenCommitted sends a response when the slaves have all changes. It returns the response if there is nothing to wait for, else nil.
func (h *LockHandler) whenCommitted(x *remoting.Exchange, resp *remoting.Command) *remoting.Command {
	if !h.State.Recording() {
		return resp
	}
	h.State.WhenCommitted(handler.AnswerUnless(x, resp))
	return nil
}
