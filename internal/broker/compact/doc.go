// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package compact implements compacted topics. Such a topic keeps the newest message for each message key, even after
// retention has removed that message from the log. The messages are kept in files that are called segments. See
// docs/develop/compacted-topics.md, and package compactfile for the format.
//
// The package uses these terms:
//   - A segment is a file that holds messages of one queue of a compacted topic, outside the log.
//   - The key of a message is the whole value of its property KEYS.
//   - A tombstone is a message with an empty body. It deletes its key.
//   - The copy step copies messages from the log to segments, before retention removes them from the log (copy.go).
//   - A merge rewrites the segments of a queue. It keeps only the newest message of each key, and leaves out the
//     tombstones (merge.go).
//   - A gap is a range of queue offsets that is neither in the segments nor in the log. A new replica can have a gap,
//     because it cannot copy the part of the log that the master has already deleted.
//   - In a fetch, a replica reads a queue from the master, to fill a gap or to replace a damaged segment (fetch.go).
//
// Two queue offsets mark how far the work on a queue has come:
//   - Below the offset Clean, the messages have been compacted. Each key has at most one message there.
//   - Below the offset Next, the messages have been copied to segments. The log no longer has to keep them, but they
//     stay there too until retention removes them.
//
// In this drawing of one queue, each "=" is a message, and each space between them is a message that compaction has
// removed:
//
//	queue offsets   0            Clean       Next
//	segments        |= = =  =  = =|===========|
//	log                                    |=====================|
//
// Each broker of a broker group compacts its own log, independently of the others. No compaction state is replicated,
// so a new master has nothing to take over. For the same reason, compaction works even if the other brokers of the
// group are Java brokers or run an earlier release.
//
// Compaction ignores a message until it is visible to consumers. So a message that still waits for replication is
// neither copied to a segment nor merged. Otherwise a key could be left without any message:
//  1. A newer message arrives, and compaction removes the older one.
//  2. The master fails before the newer message is replicated.
//  3. The failover truncates the log, which removes the newer message too.
//
// The lock order is: Compactor.working, catalog.saving, catalog.mu.
//
// The corresponding classes of RocketMQ are CompactionStore and CompactionLog. Those classes copy each message to their
// own files as soon as it arrives. This package copies messages to its own files later, but before retention removes
// them from the log.
package compact
