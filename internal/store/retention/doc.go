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
// The age of a message is computed with a special clock, the type ageClock, which ignores a sudden forward jump of the
// machine's clock for some time. Otherwise a system time that is wrongly set far ahead would make all messages expire
// at once.
//
// The corresponding classes of RocketMQ are DefaultMessageStore.CleanCommitLogService and CleanConsumeQueueService.
//
// # Decisions
//
// To find a topic's expired messages, the cleaner searches the log for the position at which the unexpired messages
// begin. That position is valid for all queues of the topic, so more queues cause no more work. It is also valid for
// other topics with the same retention time. For example, one search serves all topics that keep messages for an hour.
// The code is in topics.go.
//
// A log file is as old as its last record, but finding that record would need a search. So the cleaner uses the time of
// the record that follows it, which is the first record of the next file. It does not use the file's modification time,
// because copying the directory would change that time. The code is in log_times.go.
//
// On a full disk, messages are removed before they expire only if that can bring the usage down to
// diskSpaceCleanForciblyRatio. Cleaner.cleaningHelps checks this. If other files fill the disk, removing messages would
// not help.
package retention
