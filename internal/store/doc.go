// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package store is the message store of a broker. It consists of a commit log to which every message is appended,
// consume queues that hold the log positions of the messages of each queue, and an index of messages by key.
//
// The log is the only source of truth. The queues and the index are derived from the log and can be rebuilt. The files
// are compatible with those of RocketMQ, whose corresponding classes are DefaultMessageStore, CommitLog, ConsumeQueue
// and IndexService.
//
// # Terms
//
//   - A record is a message as it is encoded in the log.
//   - A physical offset is a byte position in the log.
//   - A queue offset is the number of a message in its queue.
//   - A consume queue entry points to a record in the log. Names in the code call it a unit.
//   - To dispatch a record means to add its entry to its queue.
//   - The confirm offset is the end of the part of the log that readers can see. With SYNC_FLUSH, readers see only what
//     has been synced.
//   - The tail is the newest part of the log, which is also kept in memory.
//   - Scrubbing is the background check of the stored files for damage.
//
// # Parts
//
// The type Store opens and closes the files and runs the background work. All other work is divided among the structs
// listed below, which are called parts. The file assemble.go connects them. Each part has only the dependencies that it
// uses, and no part refers to the Store.
//
//	appender       append.go        checks and appends new messages
//	dispatcher     dispatch.go      adds readable records to their queues
//	queueTable     queue_table.go   finds and creates queues
//	tieredReader   tier.go          reads a queue from the log and from tiered storage
//	Local          local.go         reads a queue from the log only; see also read.go
//	entryReader    entries.go       reads the entries of a consume queue
//	recordReader   lookup.go        reads records by physical offset
//	keySearch      query.go         finds messages by key
//	Copier         copier.go        appends the records of a master at a follower
//	Repairer       repair.go        replaces damaged records
//	LogChecker     log_checker.go   checks the log files for damage (scrubbing)
//	DerivedChecker derived_checker.go  checks the queues and the key index for damage
//	unitRepairer   repair_queue.go  rebuilds damaged consume queue entries
//	Deleter        delete.go        removes the queues of topics
//	Disk           disk_health.go   reports the health of the disks
//	recovery       recovery.go      makes queues and index match the log at the start
//	checkpointer   checkpointer.go  saves queues and writes checkpoints
//	indexer        indexer.go       adds keys to the key index
//
// Package retention removes old messages. The file retention.go connects that package to the log and the queues.
//
// # Checkpoints
//
// The checkpoint file contains a position in the log. For all records before that position, the consume queue entries
// are safely on disk. The entries of later records may be incomplete after a crash, so recovery discards them and
// rebuilds them from the log.
//
// The checkpoint file also records how many consume queues exist, and how many entries they have in total. If recovery
// counts different numbers in the queue files, it cannot trust these files, and rebuilds all queues from the whole log.
//
// The store syncs the files of the queues and of the key index in pieces of 256 KiB, with vfs.File.DatasyncInParts. One
// large sync would keep the disk busy, and would delay the next sync of the commit log. For the same reason, the
// background sync of the key index pauses between pieces.
//
// Before the store writes a checkpoint, it must sync the queue files that have changed. If there are many,
// checkpointer.syncFileSystems syncs their whole file system instead. That takes one system call instead of thousands.
//
// Deleter.DeleteTopic waits until the topic's pending messages are written, and then writes a checkpoint after them.
// After a crash, recovery normally adds only the records after the last checkpoint to the queues. So it does not add
// the deleted topic's messages to a new topic with the same name.
//
// The checkpoint file shows whether a Java broker has used the store since Goddard last ran:
//
//  1. The file starts with RocketMQ's checkpoint of 48 bytes. Goddard's own data follows, which lets recovery read only
//     the end of the log. That data includes a copy of the 48 bytes.
//  2. A Java broker updates the first 48 bytes, but not the copy.
//  3. Recovery sees the difference, and ignores Goddard's outdated data. It starts its scan where a Java broker would.
//
// # Recovery
//
// Open always calls recovery.run. After a clean stop, recovery has almost nothing to do. These are its steps, each with
// the name of its method:
//
//  1. Refuse to start if log files are missing (checkFiles).
//  2. Find the end of each queue (loadQueues). Remove a queue whose type, simple or batch, differs from its topic's
//     configuration.
//  3. Choose where to start reading the log (scanFrom).
//  4. Read the log, add missing entries to the consume queues, and find the end of the log (scan).
//  5. Remove everything after the end of the log, and make sure that the rest is on disk (truncate).
//  6. Repair the queues that also lack older entries, for example because a queue file was lost (fillGaps). This step
//     reads the log from an earlier position than step 4.
//  7. Return the key index to its last consistent state (restoreIndex).
//  8. Set the next offset of each queue, and write a checkpoint if the old one is no longer valid (finish).
//
// In step 1, an empty log also counts as missing if queues exist. The likely cause of missing files is a disk that is
// not mounted. The broker must not run without the messages on that disk.
//
// After a crash, step 5 rewrites the newest records before it syncs them, because a sync may have failed before the
// crash. The kernel treats the data of a failed sync as saved, so another sync alone would not bring it to the disk.
//
// # Restart with replication
//
// After a restart, a store with replication does not know whether the followers have its newest records. So it hides
// these records from consumers until the followers confirm them:
//
//  1. The checkpoint file says how much of the log was visible to consumers when that file was last written.
//  2. The store sets the log's write position to the end of that part. The later records stay in the files.
//  3. Copier.appendAgain passes these records to the log as if they were new. They keep their bytes and offsets.
//  4. The log hides them, like all new records, until the followers confirm them.
//
// # Damaged records
//
// The checksum inside a record covers only its body. So the store computes a second checksum over the other fields,
// which is called the field checksum. The code in log_checksums.go keeps these checksums in files beside the log. Both
// checksums are verified when a consumer's read loads a record from the log files. Large records that go directly from
// the file to the socket (ReadRequest.InPlace) skip this check.
//
// With SYNC_FLUSH or replication, the store writes a record's field checksum to the checksum file as soon as the record
// is stored. So after the process is killed, recovery can verify even the newest records. A store with ASYNC_FLUSH and
// no replication writes the checksums later, in the background.
//
// When recovery finds an invalid record, there are two possible causes:
//
//   - A crash has interrupted the write. Recovery normally assumes this, and takes the record as the end of the log.
//   - The record was written completely, and was damaged later. Recovery then skips it and reads on. If it truncated
//     the log there, one wrong bit would remove all later messages.
//
// Recovery knows that a record was written completely in these cases (recovery.wasStored):
//
//   - The log was synced beyond the record.
//   - The checksum file has a field checksum for the record. The store saves that checksum only after it has written
//     the whole record.
//
// With ASYNC_FLUSH, a power cut can lose a record but keep its field checksum. So in that mode, the second case counts
// only if the machine has not restarted since the store was last open (Deps.SameBoot).
//
// # Key index
//
// A background goroutine in indexer.go adds the keys of new records to the key index, so appends normally do not wait
// for the index. That goroutine rarely reads from disk, because the newest part of the log is kept in memory.
//
// A second goroutine syncs the index to disk, so that indexing continues during a sync. This matters because the store
// slows down senders when the index falls far behind the log.
//
// A query by key finds a message immediately after it was sent, because the query first indexes the newest records
// (indexer.catchUp). If the index is more than 64 MiB behind the log, the query does not wait for it, and may miss the
// newest messages.
//
// A key index file is a hash table. Its slots come first in the file, and point to the index entries that follow. For
// the newest file, package keyindex keeps the slots in memory, and writes them to disk only after the entries. So a
// slot on disk never points to a missing entry.
//
// The store syncs the entries more often than the slots, so there are two methods to sync a key index file:
//
//   - keyindex.Index.Sync is used after the slots were written. It goes through the file from the start, and makes one
//     system call for every 256 KiB, even where nothing has changed.
//   - keyindex.Index.SyncEntries is used if only entries were written. It starts at the first new entry, and so needs
//     far fewer system calls.
//
// # Rules for callers
//
// If Append refuses a message, it calls the waiter (the callback for the result) before it returns. So the caller must
// not hold a lock that the waiter needs.
//
// Call Commit after Append to start the write. If you forget Commit, there is no error: the store writes the message
// anyway, but 5 ms later.
//
// A queue offset is final only when Waiter.Appended reports success. If the write fails because the disk is full, the
// message is not stored, and a later message gets its offset.
//
// Reads stop at the confirm offset, which is the end of what consumers may see. Only Store.ReadLog reads further, to
// the end of what is written to the files. It can therefore return records that are not yet synced or acknowledged.
//
// Call Reset or Close on a commitlog.Scanner when you have finished reading. The log keeps its tail in chunks of
// memory, and cannot reuse a chunk while a Scanner is reading it.
//
// Any data that must survive a crash must be in the log, not only in a queue. The store writes new consume queue
// entries without a sync, so a crash can lose them. Recovery therefore discards all entries that are newer than the
// last checkpoint, and rebuilds them from the log alone.
//
// The checkpoint file records the total number of consume queue entries. Code that deletes entries must lower that
// number, as checkpointer.removeExpired does. Otherwise the next start finds too few entries, assumes damage, and
// rebuilds all queues.
//
// Code that reads messages must call vfs.DataLost(err) after a read error:
//
//   - If the result is true, the error is permanent. Skip the message, or the consumer would be stuck forever.
//   - If the result is false, the error is temporary. Fail the read, so that it is tried again later. Skipping would
//     lose the message.
//
// Remove a topic from the broker's topic settings before you call Deleter.DeleteTopic. The topic's records stay in the
// log, and recovery sometimes reads the whole log, for example after queue files were lost. If the settings still
// listed the topic, recovery would then create its queues again.
//
// A new topic may later get the name of a deleted topic, so the log can hold records of both. To tell them apart,
// recovery uses topic.Config.Since, the log position at which the new topic was created. Records before that position
// belong to the deleted topic.
//
// A record can be in the log and still be hidden from readers. For example, a topic can have a shorter retention time
// than the log, and its expired messages are hidden until their log file is removed. So to find the first readable
// message of a queue, use QueueRange, not Log.Min.
//
// The machine's clock can jump in both directions:
//
//   - After a jump back, a later record may have an earlier store time, and a store time may be in the future.
//   - After a jump forward, all messages look older, and could expire at once. So compute the age of a message with
//     Store.Now, not time.Now. Store.Now ignores such a jump for 12 hours (retention.JumpAcceptedAfter).
//
// Never delete consume queue files or index files of a running broker. If they are deleted while the broker is stopped,
// the next start rebuilds them.
//
// # Lock order
//
// In the list below, "a > b" means that a goroutine may take lock b while it holds lock a, but never the other way
// round. A comma means "each of these": "a, b > c" is short for "a > c" and "b > c". The types Log, releaser and group
// are in package commitlog.
//
//	checkpointer.mu > Log.writing > indexer.adding > Log.syncing > Log.mu
//	Log.writing > Log.syncing > Log.reserving > Log.mu
//	Copier.mu > checkpointer.mu
//	Log.writing > releaser.releasing > indexer.adding, dispatched.mu, checksums.Table.saving
//	Log.writing, Log.syncing > group.notifying
//	indexer.syncing > indexer.adding > keyindex.Index.mu
//	checkpointer.mu, Log.writing > dispatched.mu > queueTable.mu > consumequeue.Queue.mu > bufferPool.mu
//	checkpointer.mu > unitRepairer.busy > consumequeue.Set.writing > consumequeue.Queue.mu
//	segment.Handles.mu > segment.Files.mu
//	Repairer.restoring > segment.Handles.mu
//	checkpointer.mu, Log.writing, Repairer.restoring > checksums.frame.mu > checksums.Table.mu > segment.Handles.mu
//	checkpointer.mu, Log.writing > checksums.Table.saving > checksums.frame.mu
package store
