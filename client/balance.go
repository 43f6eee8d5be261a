// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package client

import (
	"github.com/goddard-mq/goddard/internal/routing/assign"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Balance is a strategy that assigns the queues of a topic to the members of a group. It corresponds to RocketMQ's
// interface AllocateMessageQueueStrategy.
type Balance struct{ strategy assign.Strategy }

// Strategies for [BalanceBy]. Functions such as [MachineRooms] and [BalanceFunc] return further strategies.
var (
	// Average gives each member a range of adjacent queues. The ranges have about the same size.
	Average = Balance{assign.Average{}}
	// AverageByCircle assigns the queues to the members by round robin.
	AverageByCircle = Balance{assign.AverageByCircle{}}
	// ConsistentHash assigns queues by consistent hashing, so that few queues move when members join or leave.
	ConsistentHash = Balance{assign.ConsistentHash{}}
)

// BalanceBy sets the strategy that assigns queues to the members of the group. All members must use the same strategy.
// The default is [Average]. RocketMQ calls this setting allocateMessageQueueStrategy.
func BalanceBy(b Balance) ConsumerOption {
	return consumerOption(func(c *consumerConfig) {
		if b.strategy != nil {
			c.strategy = b.strategy
		}
	})
}

// BalanceAtBroker makes the consumer ask a broker which queues are assigned to it, so that one place computes the
// assignment for all members. The broker applies the strategy set by [BalanceBy], which must be [Average],
// [AverageByCircle] or [ConsistentHash]. RocketMQ brokers support this since version 5.0. The option corresponds to
// clientRebalance=false in the Java client.
func BalanceAtBroker() ConsumerOption {
	return consumerOption(func(c *consumerConfig) { c.assignedByBroker = true })
}

// FixedQueues returns a strategy that assigns exactly the given queues to this member, regardless of the other members.
// The application must make sure that every queue is given to a member. The queues of the group's retry topic are
// assigned with [Average]. FixedQueues corresponds to RocketMQ's class AllocateMessageQueueByConfig.
func FixedQueues(queues ...Queue) Balance {
	var s assign.Config
	for _, q := range queues {
		s.Queues = append(s.Queues, q.wire())
	}
	return Balance{s}
}

// MachineRooms returns a strategy that assigns only the queues of brokers in the given machine rooms (data centers).
// The name of each broker must have the form room@broker. All members must list the same rooms. RocketMQ calls this
// strategy AllocateMessageQueueByMachineRoom.
func MachineRooms(rooms ...string) Balance { return Balance{assign.MachineRoom{Rooms: rooms}} }

// MachineRoomNearby returns a strategy that assigns the queues of each machine room (data center) to the members in the
// same room. The queues of a room without members are shared by all members. RocketMQ calls this strategy
// AllocateMachineRoomNearby.
//
// The inner strategy divides the queues of one room among the members that share them. roomOfBroker returns the room
// for a broker name, and roomOfMember returns the room for a client id.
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

// BalanceFunc returns a strategy that lets the function f assign the queues. Every member calls f for each topic,
// including the group's retry topic. The member passes its own client id, and f returns the queues for that member.
//
// All members pass the same sorted lists of queues and members. f must give every queue to exactly one member.
func BalanceFunc(f func(self string, queues []Queue, members []string) []Queue) Balance {
	return Balance{balanceFunc(f)}
}

type balanceFunc func(self string, queues []Queue, members []string) []Queue

var _ assign.Strategy = balanceFunc(nil)

// Name returns the name of the strategy.
func (balanceFunc) Name() string { return "CUSTOM" }

// Assign calls the application's function f, and returns the queues that f assigns to one member. The first argument is
// the client id of that member.
func (f balanceFunc) Assign(self string, queues []protocol.MessageQueue, members []string) []protocol.MessageQueue {
	var share []protocol.MessageQueue
	for _, q := range f(self, queuesOf(queues), members) {
		share = append(share, q.wire())
	}
	return share
}

// shareOf returns the queues of a topic that the strategy s assigns to the consumer whose client id is self.
//
// A strategy may return queues that the topic does not have. For example, the list of FixedQueues may include queues of
// other topics, or queues that no longer exist. shareOf leaves those queues out.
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
			// Keep the queue only once, even if the strategy has returned it twice.
			exists[q] = false
			share = append(share, queueOf(q))
		}
	}
	return share
}
