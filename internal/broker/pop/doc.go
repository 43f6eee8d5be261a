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
// The first row of the drawing shows the path of a request. The Service changes the table of cursors and leases. The
// journal writes these changes to the log as a state record. When that record is committed, the client gets its
// response.
//
//	request ──> Service ──> table ──changes──> journal ──> state record ──committed──> response
//	               │          └──> group offset = lowest unacknowledged offset
//	               └──> polls: requests that wait for a message
//
// The type "table" is a pure state machine: it uses no clock, no lock and no store. Its code is in table.go, queue.go,
// leases.go and change.go.
//
// To rebuild the POP state, the broker loads a snapshot, and then replays the changes from the log in order.
//
// It is harmless to replay a change that the snapshot already contains, because each change sets or removes a value
// without reading the previous value. So the replay may start at any point before the snapshot began, and the table may
// change while the snapshot is taken.
//
// Idle queues cost almost nothing. A pop skips the queues that have no new messages (ready.go). A lite topic that has
// no leases and is not being popped is removed from memory (idle.go).
//
// Lock order: queue.reading, then Service.mu, then the locks of the offset table and of the log. Under polls.mu, only
// the lock of broadcast.Service is taken. No lock is acquired while readySets.mu is held.
//
// RocketMQ: PopMessageProcessor, AckMessageProcessor, ChangeInvisibleTimeProcessor, PopLongPollingService,
// ConsumerOrderInfoManager. There is no counterpart of PopReviveService. The file revive.go only imports the
// unacknowledged messages that a Java broker has left in the store.
package pop
