// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package retention removes old messages. It removes a whole file of the commit log when the file is older than
// fileReservedTime, or when the disk lacks space. It also removes the messages of topics that have a shorter retention
// time of their own. While a disk is full, it makes the store refuse new messages.
//
// The store calls Cleaner.Clean periodically. One such call is a round of cleaning.
//
// A topic with its own retention time shares its log files with other topics, so its expired messages cannot be deleted
// at once. They are hidden instead. The store keeps a log position for the topic, called the topic start, and moves it
// forward as messages expire. Readers see only the topic's messages from that position on. The disk space is freed
// later, when the log file is removed.
//
// The age of a message is computed with a clock that does not follow sudden jumps of the machine's clock (see
// ageClock). So a wrong system time does not remove all messages.
//
// The corresponding classes of RocketMQ are DefaultMessageStore.CleanCommitLogService and CleanConsumeQueueService.
//
// # Decisions
//
// To hide the expired messages of a topic with its own retention time, the store keeps one physical offset for the
// whole topic (topics.go). All topics with the same retention time share the computation of that offset. So the work
// does not grow with the number of queues, as it would with one offset for each queue.
//
// A log file is as old as its newest message. Instead of searching for that message, retention uses the store time of
// the first record of the next file, which was written right afterwards (log_times.go). The file's modification time
// is not used, because copying a directory changes it, and that must not change which messages are kept.
//
// On a full disk, messages are removed before they expire only if that can bring the usage down to
// diskSpaceCleanForciblyRatio (Cleaner.cleaningHelps). If other files fill the disk, removing messages would not help.
package retention
