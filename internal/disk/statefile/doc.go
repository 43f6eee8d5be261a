// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package statefile stores small state, such as topics, consumer groups, offsets and key-value settings, in files that
// survive a crash at any moment.
//
// Write replaces a file completely, and keeps the previous content as a backup, <file>.bak. Load reads the file, or the
// backup if the file is missing or damaged. RocketMQ writes the same two files (MixAll.string2File, ConfigManager).
//
// # Journals
//
// Rewriting a large file for each small change is slow. A Journal avoids that: it is an append-only log of the changes
// to a state file.
//
// Table and JournaledFile each manage a state file together with its journal. New code should use Table. They differ as
// follows:
//   - A Table saves changes when the caller asks for it. If the file is smaller than 64 KiB (SmallBytes), the Table
//     simply rewrites it.
//   - A JournaledFile appends every change to the journal, with a version number of the content (the data version). If
//     the file is smaller than 64 KiB, a goroutine rewrites it about 200 ms later.
//
// Both types normally rewrite a larger file only when its journal has become as large as the file, or at a clean stop.
// They write it through a small buffer, so they need not hold its whole encoded content in memory. Their journals use
// the same record format.
//
// # Checksums
//
// A Sealed file contains its own checksum, so damage is noticed. Its backup is a second copy of the current content, so
// one damaged copy loses nothing. Sealed is used outside the message store, for example for the controller's state and
// the name server's key-value settings. A SealedJournal is the journal of a Sealed file.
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
