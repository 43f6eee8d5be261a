// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package pack stores the entries of any number of consume queues in a few shared files.
// docs/internals/formats/consumequeue.md describes the format.
//
//   - A stream is the sequence of bytes of one consume queue.
//   - A page is a piece of a stream, PageSize bytes long. It needs disk space only for the bytes that were written. A
//     page plays the role that a file has in package segment.
//   - A record describes one change of a page: it holds the page's new content, or states that the page was removed.
//     The records of all queues are appended to the same files. Only the newest record of a page is valid.
//
// For each page, only the position of its newest record on disk is kept in memory. Open reads all records to find these
// positions.
//
// Compact frees the disk space of records that newer ones have replaced.
//
// Changes become durable at each Sync, and whenever a file becomes full. A crash undoes all changes that have not
// become durable yet.
//
// The lock order is: Pack.writing, Pack.removing, Pack.mu.
//
// RocketMQ has no such file format. It supports large numbers of consume queues by storing them in RocksDB, with its
// class RocksDBConsumeQueueStore.
package pack
