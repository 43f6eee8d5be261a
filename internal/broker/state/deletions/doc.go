// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package deletions records the deletions of topics and consumer groups. If a crash or a failover interrupts a
// deletion, the restarted broker or the new master uses the record to finish it.
//
// The package stores two kinds of entries:
//   - A pending deletion is a deletion that has begun and has not finished yet.
//   - A tombstone records where the log ended (a physical offset) when a light message queue was deleted. A deleted
//     topic that was the parent of lite topics gets a tombstone, too.
//
// The messages of a deleted queue stay in the log, so rebuilding the queues from the log would bring them back. A
// tombstone prevents that: it holds the log offset of the deletion, and the rebuild skips the queue's messages before
// that offset. The tombstone is kept until retention has removed that part of the log.
//
// Light message queues need a tombstone (the saved log offset of their deletion) because they have no settings. An
// ordinary topic needs none, because its settings contain the log offset at which it was created. A message with the
// same topic name before that offset must belong to an earlier, deleted topic.
//
// RocketMQ has nothing like this package, and a Java broker ignores the files that this package writes.
package deletions
