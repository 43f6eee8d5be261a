// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package consumequeue implements consume queues. A consume queue holds the log positions of the messages of one queue
// of a topic.
//
// A queue is a sequence of entries of 20 bytes, which are called units. Unit n belongs to the message with queue offset
// n. A unit can be read as soon as Put returns.
//
// Units are collected in memory, and saved to the queue's files from time to time. So a queue that gets one message a
// minute does not need to keep a file open, or to write for each message. After a crash, the units that were not synced
// are added again from the log.
//
// Units that are read from a file are verified. Each block of 256 units has one checksum, which is kept outside the
// queue's files (checksums.go). If a block is damaged, this package asks the store to rebuild the block from the log
// (block.go). Recently verified blocks stay in memory (block_cache.go).
//
// A Set holds the resources that the queues of one store share.
//
// The corresponding classes of RocketMQ are ConsumeQueue, BatchConsumeQueue, ConsumeQueueExt and ConsumeQueueStore.
package consumequeue
