// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package assign

import (
	"slices"

	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Queue is a queue of a topic on a broker.
type Queue = protocol.MessageQueue

// Strategy assigns queues to members.
type Strategy interface {
	// Name returns the name of the strategy in requests and settings. All members
	// of a group must use the same strategy.
	Name() string
	// Assign returns the queues of the member self. Queues and members must be
	// sorted with Sort. The result is empty if there are no queues or if self is
	// not a member.
	Assign(self string, queues []Queue, members []string) []Queue
}

// AssignEach returns the queues of several members. It is faster than a call of Assign for each of them, because Assign
// of ConsistentHash computes the shares of all members.
func AssignEach(s Strategy, selves []string, queues []Queue, members []string) []Queue {
	share := func(self string) []Queue { return s.Assign(self, queues, members) }
	if h, ok := s.(ConsistentHash); ok {
		shares := h.shares(queues, members)
		share = func(self string) []Queue { return shares[self] }
	}
	var all []Queue
	for _, self := range selves {
		all = append(all, share(self)...)
	}
	return all
}

// Names of the strategies in QUERY_ASSIGNMENT (400).
const (
	NameAverage         = "AVG"
	NameAverageByCircle = "AVG_BY_CIRCLE"
	NameConfig          = "CONFIG"
	NameConsistentHash  = "CONSISTENT_HASH"
	NameMachineRoom     = "MACHINE_ROOM"
)

// ByName returns the strategy with the given name. It knows only strategies
// without settings, which brokers can apply for clients.
func ByName(name string) (Strategy, bool) {
	switch name {
	case NameAverage:
		return Average{}, true
	case NameAverageByCircle:
		return AverageByCircle{}, true
	case NameConsistentHash:
		return ConsistentHash{}, true
	}
	return nil, false
}

// Sort sorts queues by topic, broker and queue id, and members as strings. All
// members of a group must use this order.
func Sort(queues []Queue, members []string) {
	slices.SortFunc(queues, Queue.Compare)
	slices.Sort(members)
}
