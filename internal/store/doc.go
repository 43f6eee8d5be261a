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
//	movedReader    moved.go         adds the messages in segments to the results of the three parts above
//	Copier         copier.go        appends the records of a master at a follower
//	summaries      summaries.go     shares what a master derives from new records with its followers
//	Repairer       repair.go        replaces damaged records
//	LogChecker     log_checker.go   checks the log files for damage (scrubbing)
//	missingFiles   missing_files.go  handles files that another program has deleted
//	DerivedChecker derived_checker.go  checks the queues and the key index for damage
//	unitRepairer   repair_queue.go  rebuilds damaged consume queue entries
//	Deleter        delete.go        removes the queues of topics
//	Disk           disk_health.go   reports the health of the disks
//	recovery       recovery.go      makes queues and index match the log at the start
//	checkpointer   checkpointer.go  saves queues and writes checkpoints
//	indexer        indexer.go       adds keys to the key index
//
// Package retention removes old messages. The file retention.go connects that package to the log and the queues.
// Package logcompress compresses old log files, and compress.go connects it.
//
// # Checkpoints and recovery
//
// The checkpoint file contains a position in the log. For all records before that position, the consume queue entries
// are safely on disk. The entries of later records may be incomplete after a crash, so recovery discards them and
// rebuilds them from the log.
//
// The checkpoint file also records how many consume queues exist, and how many entries they have in total. If recovery
// counts different numbers in the queue files, it cannot trust these files, and rebuilds all queues from the whole log.
//
// Open always runs recovery, but after a clean stop there is almost nothing to do. The comment of recovery.run lists
// the steps. checkpoint_file.go describes the format of the checkpoint file, and how recovery notices that a Java
// broker has used the store.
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
// Recovery can find an invalid record. Either a crash has interrupted its write, or the record was damaged later. The
// method recovery.afterBadRecord tells these cases apart.
//
// # Rules for callers
//
// Reads of a queue stop at the confirm offset. Store.ReadLog and Store.EachRecord read further, to the end of what is
// written to the files. So they can return records that are not yet synced or acknowledged.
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
// If consume queue files or index files are deleted while the broker is stopped, the next start rebuilds them.
//
// # Rules for changing the store
//
// Any data that must survive a crash must be in the log, not only in a queue. The store writes new consume queue
// entries without a sync, and after a crash, recovery rebuilds them from the log alone.
//
// Code that deletes consume queue entries must lower their total number in the checkpoint file, as
// checkpointer.removeExpired does. Otherwise the next start finds too few entries, and rebuilds all queues.
//
// Code that reads messages must call vfs.DataLost(err) after a read error:
//
//   - If the result is true, the error is permanent. Skip the message, or the consumer would be stuck forever.
//   - If the result is false, the error is temporary. Fail the read, so that it is tried again later. Skipping would
//     lose the message.
//
// Call Reset or Close on a commitlog.Scanner when you have finished reading. The log keeps its tail in chunks of
// memory, and cannot reuse a chunk while a Scanner is reading it.
//
// Sync the files of the queues and of the key index in pieces of 256 KiB, with vfs.File.DatasyncInParts. One large sync
// would keep the disk busy, and would delay the next sync of the commit log.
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
//	Log.writing > releaser.releasing > indexer.adding, dispatched.mu, recordsum.Table.saving
//	Log.writing, Log.syncing > group.notifying
//	indexer.syncing > indexer.adding > keyindex.Index.mu
//	checkpointer.mu, Log.writing > dispatched.mu > queueTable.mu > consumequeue.Queue.mu > bufferPool.mu
//	checkpointer.mu > unitRepairer.busy > consumequeue.Set.writing > consumequeue.Queue.mu
//	segment.Handles.mu > segment.Files.mu
//	Repairer.restoring > segment.Handles.mu
//	checkpointer.mu, Log.writing, Repairer.restoring > recordsum.frame.mu > recordsum.Table.mu > segment.Handles.mu
//	checkpointer.mu, Log.writing > recordsum.Table.saving > recordsum.frame.mu
package store
