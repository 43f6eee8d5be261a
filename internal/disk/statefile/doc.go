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
// Two types manage a state file together with its journal. Their journals use the same record format.
//   - A Table saves changes when the caller asks for it. New code should use this type.
//   - A JournaledFile appends every change to the journal, and rewrites the state file in the background.
//
// Both types normally rewrite a large file (64 KiB or more, see SmallBytes) only when its journal has become as large
// as the file, or at a clean stop.
//
// # Checksums
//
// A Sealed file contains its own checksum, so damage is noticed. Sealed is used outside the message store, for example
// for the controller's state and the name server's key-value settings. A SealedJournal is the journal of a Sealed file.
//
// # Decisions
//
// If a file is damaged and there is no usable backup, the broker does not start. If it started with an empty table of
// offsets, for example, all consumer groups would silently start from the beginning.
package statefile
