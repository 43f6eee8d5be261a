// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package compact implements compacted topics. Such a topic keeps the newest message for each message key, even after
// retention has removed that message from the log. See docs/develop/compacted-topics.md, and package compactfile for
// the file format.
//
// # How compaction works
//
// The key of a message is the whole value of its property KEYS. A message with an empty body deletes its key, and is
// called a tombstone. An empty value of a Kafka client is none (see message.IsTombstone).
//
// Each queue of a compacted topic has its own files outside the log, which are called segments. Compaction has two
// steps:
//  1. The copy step copies messages from the log to segments, before retention removes them from the log (copy.go).
//  2. A merge rewrites the segments of a queue. It keeps only the newest message of each key, and leaves out the
//     tombstones (merge.go).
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
// # Replicas
//
// Each broker of a broker group compacts its own log, independently of the others. No compaction state is replicated,
// so a new master has nothing to take over. For the same reason, compaction works even if the other brokers of the
// group are Java brokers.
//
// A replica can lack old messages of a queue, or have a damaged segment. It then reads the queue from the master. This
// is called a fetch (fetch.go).
//
// Compaction ignores a message until it is visible to consumers. So a message that still waits for replication is
// neither copied to a segment nor merged. Otherwise a key could be left without any message:
//  1. A newer message arrives, and compaction removes the older one.
//  2. The master fails before the newer message is replicated.
//  3. The failover truncates the log, which removes the newer message too.
//
// # Locks
//
// The lock order is: Compactor.working, catalog.saving, catalog.mu.
//
// # RocketMQ
//
// The corresponding classes of RocketMQ are CompactionStore and CompactionLog. Those classes copy each message to their
// own files as soon as it arrives. This package copies messages to its own files later, but before retention removes
// them from the log.
package compact
