// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package commitlog implements the log that every message is appended to.
//
// Append encodes a record into memory, and assigns its queue offset, its physical offset and its store time.
//
// The log writes records in batches. The code calls a batch a "group", which has nothing to do with consumer groups or
// broker groups. The "pending" records are those that still wait to be written.
//
// The records wait in large memory buffers, called chunks, until a call of Log.Commit starts the write. A write takes
// one pwrite system call for each chunk that has pending records. Which goroutine writes depends on the settings:
//
//   - With async flush, the caller of Commit writes the pending records. If another goroutine is already writing, that
//     goroutine writes them next.
//   - With sync flush, a background goroutine writes and syncs them. The records that are appended during the sync
//     are written together afterwards.
//   - If messages must wait for followers (slaves), the background goroutine writes them, even with async flush. When
//     there are many senders, it pauses between writes to collect more records (see package linger).
//
// Finally, the log releases the batch. To release records means to make them readable (Config.Dispatch), and then to
// give each sender its result, through a callback that is called a waiter.
//
// A log without followers releases a batch right after the write, or with sync flush right after the sync. The release
// of a large batch is slow, because many senders must be notified. So with sync flush, a separate goroutine may do the
// whole release while the next batch is being synced.
//
// So each record goes through these steps:
//
//  1. Log.Append adds the record to the batch that waits in memory.
//  2. The log writes the batch to a log file.
//  3. With sync flush, the log syncs the file (fdatasync).
//  4. With followers, the batch waits until a call of Log.Confirm reports that they have copied it.
//  5. Config.Dispatch makes the records readable.
//  6. The log reports the result to each sender.
//
// While a batch waits for the followers in step 4, the log continues to write newer batches. The type Release holds the
// settings for this wait. A follower stores its master's records with AppendCopies, at the same offsets as the master.
//
// The physical offset at which the readable records end is called the confirmed position, even in a log without
// followers. Readers see nothing beyond this offset, and it never decreases.
//
// The newest bytes of the log stay in memory, in chunks. This memory is called the tail. It is both the write buffer
// for new records, and a cache for consumers that read the newest messages.
//
// The corresponding classes of RocketMQ are CommitLog, its flush services and MappedFileQueue.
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
// Each sender passes a Waiter to Append, through which it later gets the result. The log reports the results of a batch
// of records in two passes. First it calls Appended on each Waiter, which queues a response. Then it calls Flush on
// each, which sends the queued responses. So if a batch has several messages from one connection, all their responses
// are sent with one write.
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
// With replication, Log.writeLoop pauses between writes, to collect more records for each write. Fewer writes save
// work, because each write is sent to every follower, which must store and confirm it.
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
