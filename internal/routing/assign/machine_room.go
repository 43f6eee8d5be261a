// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package assign

import (
	"maps"
	"slices"
	"strings"
)

// MachineRoom assigns only the queues of brokers in the given machine rooms. The
// name of a broker contains its room, "room@broker"; other brokers are ignored
// (RocketMQ: AllocateMessageQueueByMachineRoom).
//
// Each member gets the same number of adjacent queues. The remaining queues at the
// end go to the first members:
//
//	5 queues, 2 members:  0 1 4 | 2 3
type MachineRoom struct{ Rooms []string }

// Name returns the name of the strategy.
func (MachineRoom) Name() string { return NameMachineRoom }

// Assign returns the queues of self.
func (r MachineRoom) Assign(self string, queues []Queue, members []string) []Queue {
	i := slices.Index(members, self)
	if i < 0 {
		return nil
	}
	var near []Queue
	for _, q := range queues {
		if room, ok := roomOf(q.BrokerName); ok && slices.Contains(r.Rooms, room) {
			near = append(near, q)
		}
	}
	each, rest := len(near)/len(members), len(near)%len(members)
	assigned := slices.Clone(near[i*each : (i+1)*each])
	if i < rest {
		assigned = append(assigned, near[each*len(members)+i])
	}
	return assigned
}

// roomOf returns the room in the name of a broker, which must have two parts. As in
// Java's split, trailing separators are ignored.
func roomOf(broker string) (string, bool) {
	room, name, ok := strings.Cut(strings.TrimRight(broker, "@"), "@")
	return room, ok && !strings.Contains(name, "@")
}

// MachineRoomNearby assigns the queues of a room to members in the same room. Queues
// of a room without members are distributed among all members (RocketMQ:
// AllocateMachineRoomNearby).
type MachineRoomNearby struct {
	Inner Strategy
	// RoomOfBroker and RoomOfMember return the room of a queue's broker and of a
	// member. They must return a room for every queue and member.
	RoomOfBroker func(Queue) string
	RoomOfMember func(string) string
}

// Name returns the name of the inner strategy with a prefix.
func (n MachineRoomNearby) Name() string { return "MACHINE_ROOM_NEARBY-" + n.Inner.Name() }

// Assign returns the queues of self.
func (n MachineRoomNearby) Assign(self string, queues []Queue, members []string) []Queue {
	if !slices.Contains(members, self) {
		return nil
	}
	byRoom := map[string][]Queue{}
	for _, q := range queues {
		room := n.RoomOfBroker(q)
		byRoom[room] = append(byRoom[room], q)
	}
	membersIn := map[string][]string{}
	for _, m := range members {
		room := n.RoomOfMember(m)
		membersIn[room] = append(membersIn[room], m)
	}
	own := n.RoomOfMember(self)
	assigned := n.Inner.Assign(self, byRoom[own], membersIn[own])
	for _, room := range slices.Sorted(maps.Keys(byRoom)) {
		if len(membersIn[room]) == 0 {
			assigned = append(assigned, n.Inner.Assign(self, byRoom[room], members)...)
		}
	}
	return assigned
}

var (
	_ Strategy = MachineRoom{}
	_ Strategy = MachineRoomNearby{}
)
