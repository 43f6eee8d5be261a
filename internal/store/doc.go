// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package store is the message store of a broker: a commit log to which every message is appended, consume queues with the
// positions of each queue's messages in the log, and an index of messages by key.
//
// The log is the only original. Queues and index are derived from it and can be rebuilt. The files are compatible with
// those of RocketMQ (DefaultMessageStore, CommitLog, ConsumeQueue, IndexService).
//
// A physical offset is a byte position in the log. A queue offset is the number of a message in its queue. A unit is
// the entry of a message in a queue. Dispatching adds the units of new records to their queues. The confirm offset is
// the end of what readers can see; with SYNC_FLUSH that is what has been synced.
//
// # Files
//
// Appending: append.go, lmq.go, dispatch.go, indexer.go. Reading: read.go, lookup.go. Starting: lock.go, store.go,
// recovery.go. In the background: checkpointer.go, maintenance.go, and package retention.
//
// # Recovery
//
// store.Open always runs recovery.run (store/recovery.go). After a clean stop there is almost nothing to do.
//
//   - checkFiles: refuse to start if log files are missing
//   - loadQueues: remove queues of another type than their topic has; find the end of the others
//   - scanFrom: choose where to start reading the log
//   - scan: add missing units to the queues; find the end of the log
//   - truncate: remove everything after the end; write what may not be on disk after a failed sync again
//   - fillGaps: complete queues that lack older units
//   - restoreIndex: return to the last consistent index
//   - finish: set the next offsets; write a checkpoint if the old one is no longer valid
//
// The checkpoint file says below which offset the queues are complete. After a crash, units above it are discarded and added again from the
// log. The file also has a sum of checksums of these records without their bodies (field_checksum.go). If the number of queues or units
// differs from the checkpoint, all queues are rebuilt from the whole log.
//
// The first bad record is the end of the log, unless the log was durable there: then it is damage, and the scan continues after it
// (afterBadRecord).
//
// # Rules for callers
//
//   - Append calls its waiter before it returns if it refuses the message. The caller must not hold a lock that the waiter needs.
//   - An append without a Commit is written 5 ms later. A forgotten Commit therefore looks like latency, not like an error.
//   - A queue offset is final only when Appended reports success. If the disk is full, offsets are taken back and assigned again.
//   - The log has four ends: written, flushed, confirmed (visible to readers) and delivered (waiters notified). Store.ReadLog returns
//     everything that is written; all other reads end at confirmed.
//   - Parts of the tail are reused. A Scanner keeps one in memory until Reset or Close.
//   - Units that are saved are not durable yet. After a crash, everything above the checkpoint is added again from the log. What must
//     survive must be in the log.
//   - The checkpoint contains the number of units. Code that removes units from files must correct it in the same step
//     (checkpointer.removeExpired), otherwise the next start rebuilds all queues.
//   - A read error is either permanent (vfs.DataLost: the message is skipped) or temporary (the read fails and is repeated). Confusing them
//     loses messages, or stops a consumer forever.
//   - Remove a topic from the settings before Deleter.DeleteTopic. Otherwise recovery creates its queues again from old records.
//     topic.Config.Since distinguishes them from records of a new topic with the same name.
//   - A queue starts at the start of the log or at the start of its topic, whichever is later. Use Store.QueueRange, not Log.Min.
//   - Store times in the log may decrease, and may be in the future. Code that computes ages uses retention.Cleaner.Now, not time.Now.
//   - Never delete consumequeue or index files of a running broker. If it is stopped, they are rebuilt.
//
// # Lock order
//
// a > b means that b may be locked while a is held.
//
//	checkpointer.mu > Log.writing > indexer.adding > Log.syncing > Log.mu
//	Log.writing > Log.syncing > Log.reserving > Log.mu
//	Copier.mu > checkpointer.mu                         (slaves)
//	Log.writing > releaser.releasing > what follows Log.writing
//	Log.writing, Log.syncing > group.notifying          (commitlog)
//	indexer.syncing > indexer.adding > keyindex.Index.mu
//	checkpointer.mu, Log.writing > dispatched.mu > queueTable.mu > consumequeue.Queue.mu > bufferPool.mu
//	segment.Handles.mu > segment.Files.mu
//	Repairer.restoring > segment.Handles.mu
//
// # Decisions
//
//   - Queues and key index are synced in parts of 256 KiB (vfs.File.DatasyncInParts). Reason: the next sync of the log has to wait for what
//     the disk is writing.
//   - A goroutine of its own syncs the key index, with pauses between the parts, while records are added (indexer.checkpoint). Reason:
//     senders wait if the index is far behind, or if it keeps the disk busy.
//   - If many queues have to be synced, the whole file system is synced (checkpointer.syncFileSystems). Reason: one call instead of
//     thousands.
//   - The checkpoint file has a second part after RocketMQ's 48 bytes, and the two parts refer to each other (checkpoint_file.go). Reason:
//     recovery reads only the end of the log, and notices if a Java broker has used the store since.
//   - A bad record is damage if the log was durable there, otherwise the end of the log; after damage the scan continues
//     (recovery.afterBadRecord). Reason: one wrong bit must not remove everything after it.
//   - The indexer reads the tail; the slot table of the current file is in memory and written after the entries (indexer.go,
//     keyindex/file.go). Reason: appends do not wait for the index, and slots on disk never refer to missing entries.
//   - A query by key first indexes up to 64 MiB of missing records (indexer.catchUp). Reason: a message can be queried immediately after it
//     was sent.
//   - The broker does not start if log files are missing, or if the log is empty but there are queues (recovery.checkFiles). Reason:
//     probably a disk is not mounted.
//   - Deleting a topic waits for its messages that are being written, and writes a checkpoint (Deleter.DeleteTopic). Reason: recovery must
//     not assign old records to a new topic with the same name.
//   - After a restart, records behind the last known confirm offset are appended again, with the same bytes (Copier.appendAgain). Reason:
//     they wait like new ones, without a second mechanism.
package store
