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
// In step 2, the settings decide which goroutine writes:
//
//   - With async flush, the caller of Commit writes the batch. If another goroutine is already writing, that goroutine
//     writes it next.
//   - With sync flush, a background goroutine writes and syncs the batch. The records that are appended during the sync
//     form the next batch.
//   - If messages must wait for followers, the background goroutine writes the batch, even with async flush.
//
// Steps 5 and 6 are slow for a large batch, because many senders must be notified. So with sync flush, a separate
// goroutine may do these steps while the next batch is being synced.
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
//   - A chunk is one of the large memory buffers that hold the tail. Writing a batch takes one pwrite system call for
//     each chunk that holds a part of the batch.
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
// The log can recover from some write failures without a restart:
//
//   - The disk is full, or the write fails for lack of memory.
//   - The failure happens before any byte of the batch is written. For example, the next file cannot be created for
//     lack of file descriptors, memory or permission.
//
// The log then discards the unwritten records, and their senders get an error. Package store calls Log.Retry every
// second. When such a call succeeds, the log accepts new records again.
//
// # Waiters
//
// A Waiter is the callback through which a sender gets its result. The sender passes it to Append. The log reports the
// results of a batch of records in two passes. First it calls Appended on each Waiter, which queues a response. Then it
// calls Flush on each, which sends the queued responses. So if a batch has several messages from one connection, all
// their responses are sent with one write.
//
// # Decisions
//
// The code in reserve.go creates log files and reserves their disk space before they are needed. So a write that a
// client waits for normally does not have to allocate space, and does not fail because the disk is full.
//
// The first sync of a preallocated disk block takes twice as long as later ones, because the file system must also
// record that the block is now in use. So with sync flush, Log.writeZeros fills the 256 KiB after the last record with
// zeros. One sync then pays this cost for all of these blocks, and the syncs of the records that follow are fast.
//
// The log writes no zeros if a recent batch was large. Large batches fill the 256 KiB in a few syncs, so the zeros
// would cost more time than they save.
//
// With replication and many senders, Log.writeLoop pauses between writes, to collect more records for each write. Fewer
// writes save work, because each write is sent to every follower, which must store and confirm it.
//
// Package linger chooses the length of the pause. Even a short pause tends to collect many records: the senders of a
// batch all get their responses at the same time, and most immediately send their next message.
//
// On a follower, Log.evictCopies tells the kernel to drop the log from the page cache, except for the newest part.
// Usually nobody reads a follower's log, and masters on the same machine need the memory.
//
// When Log.Truncate shortens the log, it fills the rest of the last file with zeros. Otherwise a later recovery could
// find the removed records there, and take them for part of the log.
package commitlog
