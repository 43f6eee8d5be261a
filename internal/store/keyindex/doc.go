// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package keyindex implements the index that finds messages by their message keys.
//
// An index file is a hash table that consists of slots and entries. A slot contains the number of the newest entry
// whose key hashes to that slot. Each entry contains the number of the previous entry in the same slot. The files are
// filled one after another, and the last file is called the current file. One goroutine adds records, in log order.
//
// Two parts of the current file are in memory: the used pages of the slot table, and the entries that are not written
// yet. Checkpoint syncs the file in an order that survives a power cut at any point: first the entries, then the slots
// that refer to them. So a slot on disk never refers to a missing entry.
//
// After a crash, the index returns to its last checkpoint. But a slot on disk may already refer to an entry that is
// newer than the checkpoint. To restore such a slot, the index follows the links from each entry to the previous
// entry, until it reaches an entry that the checkpoint covers. The keys of the skipped entries are added again from
// the log.
//
// The corresponding classes of RocketMQ are IndexService, IndexFile and IndexHeader.
package keyindex
