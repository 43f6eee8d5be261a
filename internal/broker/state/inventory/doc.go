// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package inventory detects state files, such as topics.json, that are damaged, lost or edited, and repairs damaged
// files. Without this package, a broker would not notice damage that leaves the JSON valid, such as a changed digit in
// an offset. It would also mistake a missing file for an empty table.
//
// The package keeps two things for each state file:
//   - a checksum, in a line of the file "inventory" in the store's directory (line.go)
//   - a second copy, in the directory "duplicates" (duplicate.go)
//
// The checksum shows which of the two copies is intact, so either copy can repair the other. The state files themselves
// keep RocketMQ's format. If a state file has a journal, which holds its latest changes, the journal gets a checksum
// and a second copy too (journal.go).
//
// Start reading at the type Inventory. It wraps the file system, and the broker writes its state files through it. So
// Inventory can keep each file's second copy and checksum up to date.
//
// The file "inventory" can itself be damaged. If the checksum of a state file is missing or unreadable there, the state
// file is accepted with any content. So damage to the inventory cannot make an intact state file unusable.
//
// The state files are compared with their checksums at four times:
//   - When the broker starts. If a file has changed, start.go and verdict.go find out whether it is damaged, was
//     edited, or was written by another program.
//   - Before a running broker reads a file, for example for a backup. That check is in scrub.go.
//   - When package scrub makes its periodic check of all data.
//   - When the broker stops, so that the next start does not mistake earlier damage for an edit.
//
// A file that cannot be repaired is reported as a Fault. Package broker/state then copies the file's data from the
// master, or rebuilds it.
//
// RocketMQ has nothing like this package. A Java broker ignores the file "inventory" and the directory "duplicates".
package inventory
