// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package pack stores the entries of any number of consume queues in a few shared files.
// docs/internals/formats/consumequeue.md describes the format.
//
//   - A stream is the sequence of bytes of one consume queue.
//   - A page is a piece of a stream, PageSize bytes long. It needs disk space only for the bytes that were written.
//     A page corresponds to one file of a stream that is stored with package segment.
//   - A record describes one change of a page: it holds the page's new content, or states that the page was removed.
//     The records of all queues are appended to the same files. Only the last record of a page is valid.
//
// Only the position of each page's valid record is kept in memory. Open reads all records to find these positions.
//
// Compact copies the valid records of the oldest file to the newest file, and then removes the oldest file.
//
// Compact does not copy a record that says "this page was removed". Such a record is needed only while earlier records
// of the page exist. Because Compact works on the oldest file, any earlier records are in that same file, and are
// removed with it.
//
// Changes become durable at each Sync, and whenever a file becomes full. A crash undoes all changes that have not
// become durable yet.
//
// The lock order is: Pack.writing, Pack.removing, Pack.mu.
//
// RocketMQ stores large numbers of queues in RocksDB instead (RocksDBConsumeQueueStore).
package pack
