// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package consumequeue implements consume queues. A consume queue holds the log positions of the messages of one queue
// of a topic.
//
// A queue is a sequence of units. A unit is a 20-byte pointer to a message in the log: unit n points to the message
// with queue offset n. A unit can be read as soon as Queue.Put has added it.
//
// A queue collects its new units in memory, and saves them to its files from time to time. So it does not need to keep
// a file open, or to write once for each message. After a crash, the units that were not synced are rebuilt from the
// commit log.
//
// Units that are read from a queue's file are checked for damage. Each block of 256 units has one checksum, which is
// kept in a separate file. If a block is damaged, this package asks package store to rebuild the block from the commit
// log. Recently checked blocks are cached in memory.
//
// The type Set holds what the queues in one directory share, such as open files, memory buffers and the cache of
// checked blocks.
//
// The corresponding classes of RocketMQ are ConsumeQueue, BatchConsumeQueue, ConsumeQueueExt and ConsumeQueueStore.
package consumequeue
