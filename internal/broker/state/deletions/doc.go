// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package deletions records the deletions of topics and consumer groups. If a crash or a failover interrupts a
// deletion, the restarted broker or the new master uses the record to finish it.
//
// A [Table] stores two kinds of entries:
//   - A pending deletion names topics or a consumer group that the broker has begun to delete, but has not finished.
//   - A tombstone marks a deleted light message queue (LMQ). The queue's messages stay in the log, and the tombstone
//     keeps them from coming back when the queues are rebuilt from the log. See [Table.Tombstone].
//
// The table is no statemap.Map. Its journal has data versions, like those of topics and groups, so that package versioned
// can repair its file. Its records are also steps that a slave carries out, and not only entries.
//
// RocketMQ has nothing like this package, and a Java broker ignores the files that this package writes.
package deletions
