// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package pack stores the entries of any number of consume queues in a few shared files.
// docs/internals/formats/consumequeue.md describes the format.
//
//   - A stream is the sequence of bytes of one queue.
//   - A page is a piece of a stream, PageSize bytes long. A page does the job that one file does in package segment,
//     but needs disk space only for the bytes that were written.
//   - A record holds the new content of a page, or states that the page was removed. Records are only appended, and the
//     last record of a page is the valid one.
//
// Only the position of each page's valid record is kept in memory. Open reads all records to find these positions.
//
// Compact copies the valid records of the oldest file to the newest file, and then removes the oldest file. It does
// not copy a record which states that a page was removed. Such a record only serves to cancel older records of its
// page, and those disappear with the oldest file or are already gone.
//
// Changes become durable at each Sync, and whenever a file becomes full. A crash undoes the changes that were made
// after that.
//
// The lock order is: Pack.writing, Pack.removing, Pack.mu.
//
// RocketMQ stores large numbers of queues in RocksDB instead (RocksDBConsumeQueueStore).
package pack
