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
package commitlog
