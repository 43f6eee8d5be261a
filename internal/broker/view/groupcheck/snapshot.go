// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package groupcheck

import "time"

// Group is the state of a consumer group with members at one point in time.
type Group struct {
	Name    string
	Members []Member // without the paused ones
	Paused  []string // the client ids of the paused members
	// CheckProgress is set if the broker stores the group's progress and the group may consume. Only then are its queues
	// checked.
	CheckProgress bool
	// PullMode is set if the members are pull consumers (CONSUME_ACTIVELY). They may store their progress elsewhere, so only
	// queues with a committed offset are checked.
	PullMode bool
	// Coordinated is set if the members are Kafka's clients, whose progress shows only in their commits.
	Coordinated bool
	// NoOwners is set if the members do not divide the queues among themselves: they pop, or each of them reads all queues.
	NoOwners   bool
	Broadcasts bool
	// Topics are the topics that the group subscribes to and may read on this broker. Empty without CheckProgress.
	Topics []Topic
	Popped []string // those of Topics that the group pops
	// Retries has the retry topics of Popped, each under the name of its original topic.
	Retries []Topic
	// Assigned has the topics in which the members may have chosen their queues themselves. It is empty without PullMode.
	Assigned   []Topic
	Attendance Attendance
	// Consumes are the sorted names of the topics in which the group can fall behind. Unlike Topics, the list also
	// exists for lite groups and for groups with deliver.to=all.
	Consumes []string
	// RateLimited is set if a quota limits the deliveries to the group.
	RateLimited bool

	Mismatches []Mismatch
	SharedIDs  []SharedID
	OutOfOrder []string // topics whose FIFO messages the group pops without order
	// RefusedFilters has the filters with which the broker delivers nothing.
	RefusedFilters []RefusedFilter
	// Undelivered reports whether a popped queue has messages that no member has received.
	Undelivered func(group, topic string, queue int32) bool
	// OtherGroups, if set, is groupview.View.OtherGroups.
	OtherGroups func(group, topic string, queue int32, from, end int64) int64
	// LockOwner returns the id of the client that has locked a queue, or "".
	LockOwner func(group, topic string, queue int32) string
}

// Member is a client on one connection.
type Member struct {
	Client string
	Conn   uint64 // connection id
}

// Topic is a topic with its queues, ordered by queue id.
type Topic struct {
	Name   string
	Queues []Queue
}

// Queue is the range of messages in a queue and the group's progress in it.
type Queue struct {
	First, End   int64  // offset of the first message, and of the next one to be stored
	Committed    int64  // offset of the next message to consume, if HasCommitted
	HasCommitted bool   // the group has a committed offset
	PulledAt     int64  // time of the group's last pull, ns since 1970; 0: none since the broker started
	PulledBy     uint64 // connection id of that pull
	Pulled       int64  // offset behind the messages that the group has received, if PulledAt is not 0
	// Parents has the queues that the group must finish before it gets the messages of this one.
	Parents []int32
}

// waiting returns the number of messages that the group has not consumed.
func (q *Queue) waiting() int64 {
	from := q.First
	if q.HasCommitted {
		from = max(from, q.Committed)
	}
	return max(q.End-from, 0)
}

// Mismatch is a topic for which members have different subscriptions.
type Mismatch struct {
	Topic         string
	Subscriptions []Subscription // at least two
	// Left is how much longer queues wait for members with other filters, or 0 if they do not. Waits lists such queues.
	Left  time.Duration
	Waits []FilterWait
	// Overdue is true if that time is over, so that the group makes dead letters.
	Overdue bool
}

// Subscription is a filter expression and the clients that subscribe with it.
type Subscription struct {
	Expression string // "": not subscribed
	Clients    []string
}

// RefusedFilter is the reason why the broker refuses a group's filter for a topic.
type RefusedFilter struct {
	Topic  string
	Reason error
}

// SharedID is a client id that several open connections use.
type SharedID struct {
	Client string
	Addrs  []string
}
