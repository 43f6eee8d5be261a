// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package statefile stores small state, such as topics, consumer groups, offsets and key-value settings, in files that
// survive a crash at any moment.
//
// Write replaces a file completely, and keeps the previous content as a backup, <file>.bak. Load reads the file. If the
// file is missing or damaged, Load reads the backup.
//
// A Journal is an append-only log of changes to a state file. It makes each change durable without rewriting the whole
// state file.
//
// A JournaledFile combines a file and a journal. Changes go to the journal, and a goroutine writes the complete file
// from time to time. Each change in the journal is stored with a version number of the content (the data version).
//
// A Table also combines a file and a journal. It differs from a JournaledFile in two ways: it stores no version number
// with its content, and the caller decides when it is saved. New code should use Table.
//
// JournaledFile and Table use the same format for their journals. Both write the complete file through a small buffer,
// so they need not hold its whole encoded content in memory.
//
// JournaledFile and Table both avoid a large write for a small change. How often they rewrite the state file depends on
// its size:
//   - A file below 64 KiB (SmallBytes) is rewritten often. A JournaledFile rewrites it about 200 ms after a change. A
//     Table rewrites it whenever the caller saves changes.
//   - A larger file is normally rewritten only when its journal has become as large as the file, or at a clean stop.
//
// A Sealed file contains its own checksum, so damage is noticed. Its backup is a second copy of the current content, so
// one damaged copy loses nothing. Sealed is used outside the message store, for example for the controller's state and
// the name server's key-value settings. A SealedJournal is the journal of a Sealed file.
//
// The state files and their .bak backups are the same files that RocketMQ writes (MixAll.string2File, ConfigManager).
//
// # Decisions
//
//   - If a file is damaged, its backup is used. If there is no usable backup, the broker does not start (file.go).
//     Reason: if the broker started with an empty table of offsets, all consumer groups would silently start from the
//     beginning.
//   - A file counts as damaged if its JSON lacks the field that holds its entries, such as "offsetTable" in the file of
//     consumer offsets. Load and its callers check this. For example, {} is a damaged file, and not an empty table.
//     Reason: every server writes that field, even if the table is empty.
package statefile
