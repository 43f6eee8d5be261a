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
// An ordinary topic needs no tombstone. Its settings contain the log offset at which it was created. A message with the
// same topic name before that offset must belong to an earlier, deleted topic. A light message queue has no settings
// that could hold this information.
//
// RocketMQ has no counterpart, and ignores the files of this package.
package deletions
