// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package pop delivers messages to consumers that own no queue (POP consumption). See docs/develop/pop.md.
//
// Each consumer group has a cursor in each queue, which is the offset of the first message that the group has never
// received. A pop request takes the messages at the cursor and gives each of them a lease. A message with a lease
// is "in flight": it is invisible to the group until a consumer acknowledges it or the lease ends. When a lease
// ends, the message is copied to the retry topic, or after its last attempt to the dead-letter topic.
//
// A group's consumer offset in a queue is the lowest offset that is not acknowledged yet. So it can be lower than the
// cursor.
//
// Ordered consumption has its own rules. While any message of a queue has a lease, the group gets no further messages
// from that queue. When the lease ends, the message is delivered again from the same queue, not from the retry topic.
// If the group orders messages by key, a lease blocks only the messages that have the same key (keys.go).
//
// # The path of a request
//
// Start reading at the type Service. A request takes these steps:
//  1. Package permit decides what the request may get, as it does for pulls (permit.go).
//  2. The Service changes the cursors and leases. The type "table" holds them in memory.
//  3. The type "journal" appends these changes to the commit log, in an internal record called a state record.
//  4. The client gets its response when the log has committed that record.
//
// The state machine of cursors and leases (queue.go) uses neither the disk nor the network. Its changes are written
// to the log in batches, and then the pops and acks are answered (journal.go). expire.go copies the messages whose
// leases have ended. forward.go and back_to_pull.go move the retries of a group that changes between pull and POP.
//
// In a group with deliver.to=all, members.go replaces the group name in a request with the internal
// name of the member that has sent it.
//
// The type "polls" holds the pop requests that wait for a message (long polls). share.go divides the messages among
// the members that wait, and package workers counts and limits what each member holds.
//
// After a restart, the broker loads a snapshot of the cursors and leases, and then replays their changes from the
// commit log, in order (snapshot.go).
//
// Idle queues cost almost nothing. A pop skips the queues that have no new messages (ready.go), and the broker frees
// the memory of idle lite topics (idle.go).
//
// # Lock order
//
// The order is queue.reading, then Service.mu, then the locks of the offset table and of the log. Under polls.mu, only
// the locks of broadcast.Service and of package workers are taken. No lock is acquired while readySets.mu is held.
//
// # RocketMQ
//
// The corresponding classes are PopMessageProcessor, AckMessageProcessor, ChangeInvisibleTimeProcessor,
// PopLongPollingService and ConsumerOrderInfoManager. PopReviveService has no counterpart here. The file revive.go only
// imports the unacknowledged messages that a Java broker has left in the store.
package pop
