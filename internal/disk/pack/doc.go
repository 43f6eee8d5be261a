// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package pack stores the units of any number of queues in a few files. See docs/internals/formats/consumequeue.md.
//
//	stream  the bytes of one queue
//	page    PageSize bytes of a stream. It takes the place of a file of package segment, but needs only the space of what was written
//	record  a new content of a page, or its removal. Records are appended, and the last record of a page counts
//
// Memory holds only where the record of each page is. Open reads all records to find that out. Compact moves the current records of the
// oldest file to the newest, and removes the file. Removals need not move, because no older file can have their pages.
//
// A crash takes back all changes since the last Sync, or since a file became full.
//
// Lock order: Pack.writing, Pack.removing, Pack.mu.
//
// RocketMQ stores many queues in RocksDB (RocksDBConsumeQueueStore).
package pack
