// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package statefile stores small state, such as topics, consumer groups, offsets and key-value settings, in files that
// survive a crash at any moment.
//
// Write replaces a file completely, and keeps the previous content as a backup, <file>.bak. Load reads the file. If the
// file is missing or damaged, Load reads the backup.
//
// A Journal makes single changes durable without writing the complete file again. A JournaledFile combines a file and a
// journal: changes go to the journal, and a goroutine writes the complete file from time to time. Each record in that
// journal carries the data version of the stored state.
//
// A Table also combines a file and a journal, but its content has no version, and its owner decides when it is saved.
// New code should use Table. JournaledFile and Table write the same records to disk, and both write the complete file
// as a stream. Both follow the same rule (policy.go): a small file is written again after each change. A large file is
// written again only when its journal has become as large as the file, so that a small change does not cause a large
// write.
//
// The corresponding code of RocketMQ is MixAll.string2File and ConfigManager, which write the same files.
//
// # Decisions
//
//   - If a file is damaged, its backup is used. If there is no usable backup, the broker does not start (file.go).
//     Reason: if the broker started with an empty table of offsets, all consumer groups would silently start from the
//     beginning.
//   - A file that is valid JSON but lacks the field with its table of entries counts as damaged (statefile.Load and its
//     callers). Reason: every server writes that field, even if the table is empty. So a file with the content {} is
//     not a correct file without entries.
package statefile
