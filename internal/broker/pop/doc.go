// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package pop delivers messages to consumers that own no queue (POP consumption). See docs/develop/pop.md.
//
// Each consumer group has a cursor in each queue, which is the offset of the first message that the group has never
// received. A pop request takes the messages at the cursor and gives each of them a lease. A message with a lease
// is "in flight": it is invisible to the group until a consumer acknowledges it or the lease ends. When a lease
// ends, the message is copied to the retry topic, or after its last attempt to the dead-letter topic.
//
// For ordered consumption, the rules differ. While any message of a queue has a lease, the group gets no further
// messages from that queue. When the lease ends, the message is delivered again from the same queue, not from the retry
// topic. In a consumer group that orders messages by key, a lease blocks only the messages that have the same key. See
// keys.go.
//
// A request passes through the types "Service", "table" and "journal":
//  1. The Service changes the cursors and leases, which the table holds in memory.
//  2. The journal appends these changes to the commit log, in an internal record called a state record.
//  3. The client gets its response when the log has committed that record.
//
// A pop request that has to wait for a message (a long poll) is held by the type "polls".
//
// A group's consumer offset in a queue is not its cursor, but the lowest offset that is not acknowledged yet.
//
// The type "table" holds the cursors and leases of all consumer groups. It is a pure state machine: it uses no clock,
// no lock and no store. Its code is in table.go, queue.go, leases.go and change.go.
//
// After a restart, the broker rebuilds the cursors and leases in two steps. It loads a saved snapshot of them, and then
// replays their changes from the commit log, in order.
//
// Pops may continue while a snapshot is taken, so the snapshot may lack some of their changes. The replay must
// therefore cover everything that was appended to the log since the snapshot began. It may repeat changes that the
// snapshot already contains. That is harmless, because each change sets or removes a value without reading the previous
// value.
//
// Idle queues cost almost nothing. The file ready.go tracks which queues have new messages, so that a pop can skip the
// others. The file idle.go frees the in-memory POP state of idle lite topics (lightweight topics inside an ordinary
// topic). A lite topic is idle if nobody pops it and none of its messages waits for an acknowledgement.
//
// Lock order: queue.reading, then Service.mu, then the locks of the offset table and of the log. Under polls.mu, only
// the lock of broadcast.Service is taken. No lock is acquired while readySets.mu is held.
//
// The package corresponds to RocketMQ's classes PopMessageProcessor, AckMessageProcessor, ChangeInvisibleTimeProcessor,
// PopLongPollingService and ConsumerOrderInfoManager. It has no counterpart of RocketMQ's PopReviveService. Despite its
// name, the file revive.go only imports the unacknowledged messages that a Java broker has left in the store.
package pop
