// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package commitlog implements the log that every message is appended to.
//
// Append encodes a record into memory and assigns its queue offset, physical offset and store time. The records appended
// since the last write are the pending group. Commit writes the pending group with one pwrite:
//
//   - With async flush, the caller of Commit writes the group. If another goroutine is already writing, that goroutine
//     writes the next group, too.
//   - With sync flush, one goroutine writes and syncs group after group. Records that are appended during a sync form the
//     next group.
//   - While messages wait for followers, that goroutine also writes with async flush. It pauses between groups if many
//     senders wait: see package linger.
//
// A group that is done is released: it is passed to Dispatch, and then its waiters are notified. With sync flush, a second
// goroutine does this while the next group is synced.
//
//	Append ──> pending group ──Commit──> written ──(sync flush: fdatasync)──> (followers: Confirm) ──> Dispatch ──> waiters
//
// If the log is replicated, groups also wait for followers before they are released. The next groups are written meanwhile: see
// Release. A follower adds the records of its master with AppendCopies, at the same offsets.
//
// Positions only grow. With sync flush, readers see what is flushed; with async flush, what is written; with followers, what
// Confirm was called with. The position up to which they see the log is called confirmed.
//
// The last appended bytes stay in memory, in chunks. This is the tail. Groups are written from it, and consumers that keep
// up read from it.
//
// RocketMQ: CommitLog, its flush services and MappedFileQueue.
//
// # Locks
//
// Log.mu guards the end of the log: the position of the next record, the pending group and the counters of the queues. It is
// held only while a record is copied. Log.writing is held while a group is written and, without followers, released.
// releaser.releasing is held while groups that waited for followers are released. Log.reserving is held while files are
// created. Log.syncing is held during a sync. Order: writing, releasing, syncing, reserving, mu.
//
// # Failures
//
// A failed write or sync is final: the log accepts no more records until restart, and all waiters get an error. A later sync
// that succeeds would prove nothing.
//
// A full disk is a temporary failure, and so is every failure before the first byte is written (no file descriptor, memory
// or permission for the next file). The group is undone as if it had never been appended. The log accepts records again
// when Retry succeeds.
//
// # Waiters
//
// Log.notifyWaiters first calls all Appended, which queue the responses, and then all Flush, which write them. So each connection needs one
// write.
//
// # Decisions
//
//   - Disk space is reserved and files are created in advance (reserve.go). Reason: the write that a client waits for neither allocates
//     space nor finds the disk full.
//   - With sync flush, 256 KiB of zeros are written behind small groups of messages, unless they follow large ones (reserve.go). Reason:
//     syncing blocks that were only reserved takes twice as long.
//   - While messages wait for slaves, one goroutine writes the log, with pauses between groups until most of the senders that waited are
//     back (Log.writeLoop, linger). Reason: each group costs a write at the master, and a frame, a write and a report for each slave.
//   - A slave removes its log from the page cache, except for the end (Log.evictCopies). Reason: usually nobody reads it, and masters on
//     the same machine need the memory.
//   - Everything after the end of the log is overwritten with zeros (Log.Truncate). Reason: a later scan must not find old records there.
package commitlog
