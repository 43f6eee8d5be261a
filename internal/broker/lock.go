// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package broker

// LOCK_BATCH_MQ (41), UNLOCK_BATCH_MQ (42): a client locks queues for ordered consumption, so that no other member of its group
// consumes them.
//
// Not supported: lockInStrictMode, which also asks the other brokers of the replica group.

import (
	"slices"

	"github.com/goddard-mq/goddard/internal/broker/state"
	"github.com/goddard-mq/goddard/internal/broker/table/group"
	"github.com/goddard-mq/goddard/internal/broker/table/nametable"
	"github.com/goddard-mq/goddard/internal/broker/table/topic"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// lockHandler serves the requests above.
type lockHandler struct {
	broker  string // name
	topics  *topic.Table
	groups  *group.Table
	members *group.Members
	locks   *group.Locks
	state   *state.State
}

func (h *lockHandler) lock(x *remoting.Exchange) (*remoting.Command, error) {
	var req protocol.LockBatchBody
	if err := decodeBody(x, &req); err != nil {
		return nil, err
	}
	if n := len(req.ClientID); n > maxClientID {
		return nil, protocol.Errorf(protocol.InvalidParameter, "the client id has %d bytes, at most %d are allowed", n, maxClientID)
	}
	if !nametable.ValidGroup(req.ConsumerGroup) {
		return nil, protocol.Errorf(protocol.InvalidParameter, "%.64q is not the name of a group", req.ConsumerGroup)
	}
	if h.members.Consumers(req.ConsumerGroup).Paused(h.groups.Get(req.ConsumerGroup), req.ClientID) {
		// The locks that the member has stay until it releases them or they expire, because it may still be consuming.
		req.MQSet = nil
	}
	held := h.locks.Lock(req.ConsumerGroup, req.ClientID, h.lockable(req.MQSet), x.Arrived)
	return h.whenCommitted(x, jsonAnswer(protocol.LockBatchResponse{LockOKMQSet: held})), nil
}

const maxBrokerName = 255

// uncheckedLocks is the number of locks up to which clients can lock any queue, as in RocketMQ. If there are more, only queues
// that this broker has can be locked, so that invented queues do not use up all locks.
const uncheckedLocks = 10_000

// lockable returns those of the queues that can be locked.
func (h *lockHandler) lockable(queues []protocol.MessageQueue) []protocol.MessageQueue {
	unchecked := h.locks.Len()+len(queues) <= uncheckedLocks
	return slices.DeleteFunc(queues, func(q protocol.MessageQueue) bool {
		if unchecked {
			return !nametable.ValidTopic(q.Topic) || len(q.BrokerName) > maxBrokerName
		}
		c := h.topics.Get(q.Topic)
		return c == nil || q.BrokerName != h.broker || q.QueueID < 0 || q.QueueID >= max(c.ReadQueueNums, c.WriteQueueNums)
	})
}

func (h *lockHandler) unlock(x *remoting.Exchange) (*remoting.Command, error) {
	var req protocol.LockBatchBody
	if err := decodeBody(x, &req); err != nil {
		return nil, err
	}
	h.locks.Unlock(req.ConsumerGroup, req.ClientID, req.MQSet)
	return h.whenCommitted(x, okAnswer), nil
}

// whenCommitted sends a response when the slaves have all changes. It returns the response if there is nothing to wait for, else nil.
func (h *lockHandler) whenCommitted(x *remoting.Exchange, resp *remoting.Command) *remoting.Command {
	if !h.state.Recording() {
		return resp
	}
	h.state.WhenCommitted(answerUnless(x, resp))
	return nil
}
