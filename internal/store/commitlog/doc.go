// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package commitlog implements the log that every message is appended to.
//
// Append encodes a record into memory, and assigns its queue offset, its physical offset and its store time. The log
// writes records in batches. The code calls a batch a "group", which has nothing to do with consumer groups or broker
// groups. The records that were appended since the last write form the pending group. Commit writes them with one
// pwrite system call for each chunk of memory that they occupy. Which goroutine writes depends on the settings:
//
//   - With async flush, the caller of Commit writes the pending records. If another goroutine is already writing, that
//     goroutine writes them next.
//   - With sync flush, a background goroutine writes and syncs them. The records that are appended during the sync
//     are written together afterwards.
//   - If messages must wait for followers, the background goroutine writes them, even with async flush. When there are
//     many senders, it pauses between writes to collect more records (see package linger).
//
// The last step for a group is called its release. The log makes the records readable by calling Config.Dispatch. It
// then gives each sender the result, through a callback that is called a waiter.
//
// With async flush, a log without followers releases a group as soon as the group is written. With sync flush, the
// group must also be synced first. A second goroutine can then release one group while the next group is being synced.
//
// So each record goes through these steps:
//
//  1. Log.Append adds the record to the pending group.
//  2. The log writes the group to the file.
//  3. With sync flush, the log syncs the file (fdatasync).
//  4. With followers, the group waits until they have confirmed it (Log.Confirm).
//  5. Config.Dispatch makes the records readable.
//  6. The log calls the waiters.
//
// If the log is replicated, records become readable only after the followers have confirmed them (see the type
// Release). The log does not stop for that, and writes the next records meanwhile. A follower adds the records of its
// master with AppendCopies, at the same offsets.
//
// The physical offset at which the readable records end is called the confirmed position, even in a log without
// followers. Readers see nothing beyond this offset, and it never decreases.
//
// The newest bytes of the log stay in memory, in chunks. This memory is called the tail. Groups are written from the
// tail, and consumers without lag read from the tail.
//
// The corresponding classes of RocketMQ are CommitLog, its flush services and MappedFileQueue.
//
// # Locks
//
//   - Log.mu guards the state that Append changes: the position of the next record, the records that wait to be
//     written, and the next offset of each queue. Append holds it only while it copies records into memory.
//   - Log.writing is held while records are written to the files. In a log without followers, it stays held while the
//     records are made readable.
//   - releaser.releasing is held while records that have waited for followers are made readable.
//   - Log.reserving is held while files are created.
//   - Log.syncing is held during a sync.
//
// The lock order is: writing, releasing, syncing, reserving, mu.
//
// # Failures
//
// A failed write or sync is normally final: the log accepts no more records until restart, and all waiters get an
// error. Trying again would not be safe: the kernel may discard the data of a failed sync, so a later sync can
// succeed although that data is not on disk.
//
// A full disk is a temporary failure. Any failure before the first byte is written is also temporary, for example if
// the next file cannot be created for lack of file descriptors, memory or permission. After a temporary failure, the
// group is undone as if it had never been appended. The log accepts records again when Retry succeeds.
//
// # Waiters
//
// Log.notifyWaiters first calls Appended on all waiters of a group of records, and each waiter queues its response. It
// then calls Flush on all of them, which sends the responses. So if a group has several messages from one connection,
// all their responses are sent with one write.
//
// # Decisions
//
// Disk space is reserved and files are created in advance (reserve.go). So a write that a client waits for normally
// does not have to allocate space, and does not fail because the disk is full.
//
// The first sync of a reserved disk block takes twice as long as later syncs, because the file system must also record
// that the block is now in use. So with sync flush, the log fills the 256 KiB after its last record with zeros
// (reserve.go). One slow sync then marks all these blocks as used, and the syncs of the records that overwrite the
// zeros are fast. The log does this only while its recent writes are small.
//
// With replication, each write is expensive: the master sends a network frame to each slave, and each slave writes the
// records and reports back. So the log pauses briefly between writes, to collect more records for each write
// (Log.writeLoop, package linger). A short pause is enough, because senders usually send their next message as soon as
// they have a response.
//
// A slave removes its log from the page cache, except for the newest part (Log.evictCopies). Usually nobody reads a
// slave's log, and masters on the same machine need the memory.
//
// Everything after the end of the log is overwritten with zeros (Log.Truncate), so that a later scan does not find old
// records there.
package commitlog
