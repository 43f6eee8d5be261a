// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package retention removes old messages: whole files of the commit log that are older than fileReservedTime or for
// which the disk has no space, and messages of topics that have a shorter retention time of their own. It also refuses
// new messages while a disk is full.
//
// It works in rounds (Cleaner.Clean). Messages of a topic with its own retention time are hidden first: the topic's
// start, a physical offset, moves forward, and readers see nothing below it. The space is freed when the log file is
// removed.
//
// Messages age by a clock that does not follow sudden jumps of the machine's clock (see ageClock), so that a wrong
// clock does not remove all messages.
//
// RocketMQ: DefaultMessageStore.CleanCommitLogService and CleanConsumeQueueService.
//
// # Decisions
//
//   - The start of a topic with its own retention time is one physical offset, not an offset per queue (topics.go). Reason: it is found
//     once for all topics with the same time, and costs nothing per queue.
//   - The age of a log file is the store time of the first record of the next file, not the file's modification time (log_times.go).
//     Reason: copying a directory must neither keep nor remove messages.
//   - On a full disk, messages are removed early only if that brings the usage below the limit (Cleaner.cleaningHelps). Reason: if other
//     files fill the disk, removing messages would not help.
package retention
