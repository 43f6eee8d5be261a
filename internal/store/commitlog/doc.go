// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package commitlog implements the log that every message is appended to.
//
// The corresponding classes of RocketMQ are CommitLog, its flush services and MappedFileQueue.
//
// # The path of a record
//
// The log writes records in batches. Each record goes through these steps:
//
//  1. Log.Append encodes the record into the batch that waits in memory. It assigns the record's queue offset, physical
//     offset and store time.
//  2. After a call of Log.Commit, the log writes the batch to a log file.
//  3. With sync flush, the log syncs the file (fdatasync).
//  4. With followers (slaves), the batch waits until a call of Log.Confirm reports that they have copied it. Meanwhile,
//     the log continues to write newer batches.
//  5. Config.Dispatch makes the records readable.
//  6. The log reports the result to each sender.
//
// Log.Commit describes which goroutine writes a batch. A sender gets its result through a callback, the Waiter that it
// has passed to Append.
//
// A follower stores its master's records with AppendCopies, at the same offsets as the master.
//
// # Terms
//
// The code uses these names:
//
//   - A group is a batch of records. It has nothing to do with consumer groups or broker groups.
//   - A pending record is one that still waits to be written.
//   - To release a batch means to make it readable and to notify its senders (steps 5 and 6). The type Release holds
//     the policy for when this happens: for example, at once, or only after the followers have copied the batch.
//   - The confirmed position is the physical offset at which the readable records end, even in a log without followers.
//     It never decreases.
//   - The tail is the newest part of the log, which stays in memory. It is both the write buffer for new records, and a
//     cache for consumers that read the newest messages.
//   - A chunk is one of the large memory buffers that hold the tail.
//
// # Locks
//
//   - Log.mu guards the state that Append changes: the position of the next record, the records that wait to be
//     written, and the next offset of each queue. Append holds it only while it copies records into memory.
//   - Log.writing is held while records are written to the files. In a log without followers, it usually stays held
//     while the records are made readable.
//   - releaser.releasing is held while records that have waited for followers are made readable.
//   - Log.reserving is held while files are created.
//   - Log.syncing is held during a sync.
//
// A goroutine that needs several locks must take them in this order: Log.writing, releaser.releasing, Log.syncing,
// Log.reserving, Log.mu.
//
// # Failures
//
// A failed write or sync is normally final: the log accepts no more records until restart, and all waiting senders get
// an error. Trying again would not be safe: the kernel may discard the data of a failed sync, so a later sync can
// succeed although that data is not on disk.
//
// Some write failures are temporary, such as a full disk (see ErrSuspended). The log then discards the unwritten
// records, and their senders get an error. Package store calls Log.Retry every second. When such a call succeeds, the
// log accepts new records again.
//
// # Decisions
//
// The comments of the methods in parentheses give the reasons.
//
//   - Log files are created, and their disk space is reserved, before they are needed (Log.allocateLoop).
//   - With sync flush, the log writes zeros after its last record, which makes later syncs faster (Log.writeZeros).
//   - With followers and many senders, the log pauses between writes, to collect larger batches (Log.writeLoop).
//   - A follower keeps only the newest part of its log in the page cache (Log.evictCopies).
package commitlog
