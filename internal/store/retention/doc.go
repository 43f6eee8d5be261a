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
// A system time that is wrongly set far ahead could make all messages expire at once. So messages age by a special
// clock, the type ageClock, which ignores a sudden forward jump for some time.
//
// Start reading at Cleaner.Clean. The file topics.go hides expired messages, segments.go moves wanted messages out
// of a log file, hold.go keeps the file where they cannot move, log_times.go
// finds the age of a log file, disk.go measures the disks, unfreed.go pauses removals that free no space, and
// compressed.go lets compression go first.
//
// The corresponding classes of RocketMQ are DefaultMessageStore.CleanCommitLogService and CleanConsumeQueueService.
package retention
