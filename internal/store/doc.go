// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package store is the message store of a broker. It consists of a commit log to which every message is appended,
// consume queues that hold the log positions of the messages of each queue, and an index of messages by key.
//
// The log is the only source of truth. The queues and the index are derived from the log and can be rebuilt. The files
// are compatible with those of RocketMQ (DefaultMessageStore, CommitLog, ConsumeQueue, IndexService).
//
// # Terms
//
//   - A record is a message as it is encoded in the log.
//   - A physical offset is a byte position in the log.
//   - A queue offset is the number of a message in its queue.
//   - A unit is the entry of a message in a consume queue.
//   - To dispatch a record means to add its unit to its queue.
//   - The confirm offset is the end of the part of the log that readers can see. With SYNC_FLUSH, readers see only what
//     has been synced.
//   - The tail is the newest part of the log, which is also kept in memory.
//
// # Parts
//
// The type Store opens and closes the files and runs the background work. All other work is divided among the structs
// listed below, which are called parts and are created in assemble.go. Each part has only the dependencies that it
// uses, and no part refers to the Store.
//
//	appender       append.go        checks and appends new messages
//	dispatcher     dispatch.go      adds readable records to their queues
//	queueTable     queue_table.go   finds and creates queues
//	tieredReader   tier.go          reads a queue from the log and from tiered storage
//	Local          local.go         reads a queue from the log only; see also read.go
//	entryReader    entries.go       reads the units of a queue
//	recordReader   lookup.go        reads records by physical offset
//	keySearch      query.go         finds messages by key
//	Copier         copier.go        appends the records of a master at a follower
//	Repairer       repair.go        replaces damaged records
//	LogChecker     log_checker.go   verifies the files of the log, for scrubbing
//	DerivedChecker derived_checker.go  verifies the queues and the key index, for scrubbing
//	unitRepairer   repair_queue.go  rebuilds damaged units
//	Deleter        delete.go        removes the queues of topics
//	Disk           disk_health.go   reports the health of the disks
//	recovery       recovery.go      makes queues and index match the log at the start
//	checkpointer   checkpointer.go  saves queues and writes checkpoints
//	indexer        indexer.go       adds keys to the key index
//
// Scrubbing is the background check of the stored files for damage.
//
// Package retention removes old messages. The file retention.go connects that package to the log and the queues.
//
// # Recovery
//
// Open always calls recovery.run. After a clean stop, recovery has almost nothing to do. These are its steps:
//
//   - checkFiles refuses to start if log files are missing.
//   - loadQueues finds the end of each queue. It removes a queue whose type differs from the type of its topic.
//   - scanFrom chooses where to start reading the log.
//   - scan reads the log, adds missing units to the queues, and finds the end of the log.
//   - truncate removes everything after the end of the log. It also writes the newest records to disk again, because
//     their sync may have failed before the crash.
//   - fillGaps adds the older units that are still missing from queues.
//   - restoreIndex returns the key index to its last consistent state.
//   - finish sets the next offset of each queue, and writes a checkpoint if the old checkpoint is no longer valid.
//
// The checkpoint file contains a physical offset. All records below that offset have their units in the queue files.
// After a crash, the units of later records may be incomplete, so they are discarded and added again from the log.
//
// The checkpoint also contains the number of queues and the number of units. If recovery counts different numbers in
// the queue files, it cannot trust these files, and rebuilds all queues from the whole log.
//
// The checksum inside a record covers only its body. So the store computes a second checksum over the other fields, the
// field checksum, and keeps it in a table beside the log (log_checksums.go). Every read from the files verifies both
// checksums.
//
// The store writes a field checksum as soon as the record is stored, so recovery can verify the newest records too.
//
// A crash can leave the last write incomplete, so recovery normally takes the first invalid record as the end of the
// log. But if the record is known to have been complete once, it was damaged later, and the scan continues after it.
// Recovery knows this in two cases (recovery.wasStored):
//
//   - The log was synced beyond the record.
//   - The record has a field checksum. After a reboot, this counts only with SYNC_FLUSH. With ASYNC_FLUSH, a power cut
//     may have kept the checksum and lost the record.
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
// The log tracks four positions: how far its records are written to the files, flushed (synced to disk), confirmed
// (visible to readers) and delivered (their senders are notified). Store.ReadLog reads up to the written position. All
// other reads stop at the confirmed position.
//
// The newest part of the log is kept in chunks of memory, which the log reuses. A chunk cannot be reused while a
// commitlog.Scanner is reading it. So call the Scanner's Reset or Close when you have finished reading.
//
// Any data that must survive a crash must be in the log, not only in a queue. The newest units of a queue can be lost
// in a crash, because the store writes them to the queue's file without a sync. So recovery rebuilds all units after
// the checkpoint, using only the log.
//
// The checkpoint stores the total number of units in all queue files. Code that deletes units from these files must
// also lower that total, as checkpointer.removeExpired does. Otherwise the next start finds too few units, assumes
// damage, and rebuilds all queues.
//
// A read error is either permanent or temporary. After a permanent error (vfs.DataLost), the message is skipped. After
// a temporary error, the read fails and is repeated. Treating a temporary error as permanent loses messages. Treating a
// permanent error as temporary stops a consumer forever.
//
// Remove a topic from the broker's topic settings before you call Deleter.DeleteTopic. The topic's records stay in the
// log, and recovery would rebuild their queues if the settings still listed the topic.
//
// A new topic may later get the name of a deleted topic, so the log can hold records of both. To tell them apart,
// recovery uses topic.Config.Since, the log position at which the new topic was created. Records before that position
// belong to the deleted topic.
//
// A record can be in the log and still be hidden from readers. For example, a topic can have a shorter retention time
// than the log, and its expired messages are hidden until their log file is removed. So to find the first readable
// message of a queue, use QueueRange, not Log.Min.
//
// The machine's clock can be changed, so a later record may have an earlier store time, and a store time may be in the
// future. Code that computes the age of a message must use Store.Now, not time.Now, because Store.Now ignores a sudden
// forward jump of the clock for a while.
//
// Never delete consume queue files or index files of a running broker. If they are deleted while the broker is stopped,
// the next start rebuilds them.
//
// # Lock order
//
// a > b means that b may be locked while a is held.
//
//	checkpointer.mu > Log.writing > indexer.adding > Log.syncing > Log.mu
//	Log.writing > Log.syncing > Log.reserving > Log.mu
//	Copier.mu > checkpointer.mu                         (slaves)
//	Log.writing > releaser.releasing > all other locks that follow Log.writing
//	Log.writing, Log.syncing > group.notifying          (commitlog)
//	indexer.syncing > indexer.adding > keyindex.Index.mu
//	checkpointer.mu, Log.writing > dispatched.mu > queueTable.mu > consumequeue.Queue.mu > bufferPool.mu
//	checkpointer.mu > unitRepairer.busy > consumequeue.Set.writing > consumequeue.Queue.mu
//	segment.Handles.mu > segment.Files.mu
//	Repairer.restoring > segment.Handles.mu
//	checkpointer.mu, Log.writing, Repairer.restoring > checksums.frame.mu > checksums.Table.mu > segment.Handles.mu
//	checkpointer.mu, Log.writing > checksums.Table.saving > checksums.frame.mu
//
// # Decisions
//
// The files of the queues and of the key index are synced in steps of 256 KiB (vfs.File.DatasyncInParts). One large
// sync would keep the disk busy, and would delay the next sync of the log.
//
// Each step of a sync costs a system call, and the key index is synced often. To save calls, these frequent syncs use
// steps only for the part of the file that has new index entries (keyindex.Index.SyncEntries).
//
// A separate goroutine syncs the key index (indexer.checkpoint), so that indexing can continue during the sync. If
// indexing stopped, the index could fall so far behind the log that senders would have to wait for it.
//
// The sync of the key index pauses after each step of 256 KiB, so that it does not keep the disk busy.
//
// If many queues have to be synced, the whole file system is synced (checkpointer.syncFileSystems). That takes one
// system call instead of thousands.
//
// The checkpoint file has two sections (checkpoint_file.go). The first is RocketMQ's checkpoint of 48 bytes. The second
// is Goddard's own data, which lets recovery read only the end of the log. The second section also repeats the 48
// bytes. A Java broker updates only the first section. So if the first section differs from its copy in the second
// section, a Java broker has used the store since Goddard last ran.
//
// Recovery continues after a damaged record (recovery.afterBadRecord), because one wrong bit must not remove all later
// messages.
//
// A background goroutine adds the keys of new records to the key index, so appends do not wait for the index
// (indexer.go). It reads the records from the tail, the newest part of the log, which is kept in memory.
//
// The hash slots of the current key index file are kept in memory, and are written after the index entries to which
// they refer. So a slot on disk never refers to a missing entry (keyindex/file.go).
//
// The key index is built in the background, so it may lack the newest records. A query by key first adds these records
// (indexer.catchUp), so that a message can be found immediately after it was sent. If the index is more than 64 MiB
// behind the log, the query skips this step.
//
// The broker does not start if log files are missing, or if the log is empty although queues exist
// (recovery.checkFiles). The likely cause is a disk that is not mounted, and the broker would otherwise run without the
// messages on that disk.
//
// After a crash, recovery adds all records after the last checkpoint to their queues again. If records of a deleted
// topic were among them, they could get into a new topic with the same name. To prevent that, Deleter.DeleteTopic waits
// until the topic's pending messages are written, and then writes a checkpoint.
//
// After a replicated store restarts, its newest records must stay unreadable until the followers confirm them. These
// are the records after the last known confirm offset. The log already makes every newly appended record wait for the
// followers. So the store simply appends these records again, with the same bytes at the same offsets
// (Copier.appendAgain), and needs no separate code for them.
package store
