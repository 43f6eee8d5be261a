// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package client

import (
	"github.com/goddard-mq/goddard/internal/routing/assign"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Balance is a strategy that assigns the queues of a topic to the members of a group (RocketMQ:
// AllocateMessageQueueStrategy).
type Balance struct{ strategy assign.Strategy }

// Strategies for BalanceBy, beside those returned by functions such as [MachineRooms].
var (
	Average         = Balance{assign.Average{}}         // each member gets a range of adjacent queues
	AverageByCircle = Balance{assign.AverageByCircle{}} // queues are assigned round robin
	ConsistentHash  = Balance{assign.ConsistentHash{}}  // few queues move when members join or leave
)

// BalanceBy sets the strategy that assigns queues to members. All members of a group must use the
// same. Default [Average] (RocketMQ: allocateMessageQueueStrategy).
func BalanceBy(b Balance) ConsumerOption {
	return consumerOption(func(c *consumerConfig) {
		if b.strategy != nil {
			c.strategy = b.strategy
		}
	})
}

// BalanceAtBroker requests the assignment from a broker, which applies the strategy set by [BalanceBy]: [Average],
// [AverageByCircle] or [ConsistentHash]. All members then get their queues from one place. RocketMQ brokers support it from
// 5.0 on (RocketMQ: clientRebalance=false).
func BalanceAtBroker() ConsumerOption {
	return consumerOption(func(c *consumerConfig) { c.assignedByBroker = true })
}

// FixedQueues assigns the given queues to this member, whatever the others have. The members must share all queues among
// themselves. Retried messages are assigned as by [Average] (RocketMQ: AllocateMessageQueueByConfig).
func FixedQueues(queues ...Queue) Balance {
	var s assign.Config
	for _, q := range queues {
		s.Queues = append(s.Queues, q.wire())
	}
	return Balance{s}
}

// MachineRooms assigns only the queues of brokers in the given machine rooms. The name of a broker must contain its room,
// as in room@broker. Members need the same rooms (RocketMQ: AllocateMessageQueueByMachineRoom).
func MachineRooms(rooms ...string) Balance { return Balance{assign.MachineRoom{Rooms: rooms}} }

// MachineRoomNearby assigns the queues of each machine room to the members in the same room, and those of rooms without
// members to all members, both by the strategy inner. The functions return the room of a broker, by its name, and of a
// member, by its client id (RocketMQ: AllocateMachineRoomNearby).
func MachineRoomNearby(inner Balance, roomOfBroker, roomOfMember func(string) string) Balance {
	if inner.strategy == nil {
		inner = Average
	}
	return Balance{assign.MachineRoomNearby{
		Inner:        inner.strategy,
		RoomOfBroker: func(q protocol.MessageQueue) string { return roomOfBroker(q.BrokerName) },
		RoomOfMember: roomOfMember,
	}}
}

// BalanceFunc returns a strategy that calls f for each topic, also for the group's retry topic. f returns the queues of the
// member self. Every member calls it with the same queues and members, sorted, and every queue must get exactly one owner.
func BalanceFunc(f func(self string, queues []Queue, members []string) []Queue) Balance {
	return Balance{balanceFunc(f)}
}

type balanceFunc func(self string, queues []Queue, members []string) []Queue

var _ assign.Strategy = balanceFunc(nil)

// Name returns the name of the strategy.
func (balanceFunc) Name() string { return "CUSTOM" }

// Assign returns the queues of self.
func (f balanceFunc) Assign(self string, queues []protocol.MessageQueue, members []string) []protocol.MessageQueue {
	var share []protocol.MessageQueue
	for _, q := range f(self, queuesOf(queues), members) {
		share = append(share, q.wire())
	}
	return share
}

// shareOf returns the queues of a topic that are assigned to the member self. Queues that the topic does not have are left
// out: they belong to other topics, or are gone.
func shareOf(s assign.Strategy, topic, self string, queues []protocol.MessageQueue, members []string) []Queue {
	if _, fixed := s.(assign.Config); fixed && protocol.IsRetryTopic(topic) {
		s = assign.Average{}
	}
	exists := make(map[protocol.MessageQueue]bool, len(queues))
	for _, q := range queues {
		exists[q] = true
	}
	var share []Queue
	for _, q := range s.Assign(self, queues, members) {
		if exists[q] {
			exists[q] = false // once
			share = append(share, queueOf(q))
		}
	}
	return share
}
