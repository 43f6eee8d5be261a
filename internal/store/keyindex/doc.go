// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package keyindex implements the index that finds messages by their message keys.
//
// An index file is a hash table that consists of slots and entries. A slot contains the number of the newest entry
// whose key hashes to that slot. Each entry contains the number of the previous entry in the same slot. The files are
// filled one after another, and the last file is called the current file. One goroutine adds the keys, in log order.
//
// The index makes changes to the current file in memory first. It keeps two parts of that file in memory:
//   - The newest entries.
//   - The slots that were read or changed. Slots are loaded in pages of 4 KiB.
//
// Checkpoint syncs the entries first, and then the slots that refer to them. So even after a power cut, a slot on disk
// never refers to a missing entry.
//
// After a crash, the index goes back to its last completed checkpoint, and adds the newer keys again from the log.
// Before that, it must correct each slot that refers to a newer entry (see file.resetSlots).
//
// Entries and slots are verified with checksums when they are read. The index repairs damage by itself. The code for
// that is in repair.go.
//
// The corresponding classes of RocketMQ are IndexService, IndexFile and IndexHeader.
package keyindex
