// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package statefile stores small state (topics, groups, offsets, KV settings) in files that survive a crash at any moment.
//
// Write replaces a file completely and keeps the previous generation as its backup, <file>.bak. Load reads the file, or the
// backup if the file is missing or damaged.
//
// A Journal makes single changes durable without writing the complete file again. A JournaledFile combines both: changes go
// to the journal, and a goroutine writes the file from time to time. The records carry the version of the table.
//
// A Table is the same for a table without versions, whose owner decides when it is saved. New tables use it. Both have the same records on
// disk, stream their snapshots, and follow one rule (policy.go): a small file is written whole, a large file when its journal is as large.
//
// RocketMQ: MixAll.string2File and ConfigManager, which write the same files.
//
// # Decisions
//
//   - If a file is damaged, its backup is used; without a backup the broker does not start (file.go). Reason: with an empty table, all
//     groups would silently start from the beginning.
//   - A file without its table is damaged (statefile.Load and its callers). Reason: every server writes the table, so {} does not mean "no
//     groups".
package statefile
