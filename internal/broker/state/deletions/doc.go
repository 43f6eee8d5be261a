// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package deletions records the deletions of topics and consumer groups. If a crash or a failover interrupts a
// deletion, the restarted broker or the new master uses the record to finish it.
//
// The package stores two kinds of entries:
//   - A pending deletion names topics or a consumer group that the broker has begun to delete, but has not finished.
//   - A tombstone marks a deleted light message queue (LMQ). This includes lite topics, which are stored as LMQs.
//     The parent topic of lite topics also gets a tombstone when it is deleted.
//
// A tombstone keeps deleted messages from coming back when the queues are rebuilt from the log, which still contains
// these messages. It holds the offset at which the log ended when the queue was deleted, and the rebuild skips the
// queue's messages before that offset. The tombstone is kept until retention has removed that part of the log.
//
// An ordinary topic needs no tombstone. Its settings contain the log offset at which it was created, and the rebuild
// skips the messages before that offset. An LMQ has no settings that could hold such an offset.
//
// RocketMQ has nothing like this package, and a Java broker ignores the files that this package writes.
package deletions
