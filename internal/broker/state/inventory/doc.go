// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package inventory detects state files, such as topics.json, that are damaged, lost or edited, and repairs damaged
// files. Without this package, a broker would not notice damage that leaves the JSON valid, such as a changed digit in
// an offset. It would also mistake a missing file for an empty table.
//
// The file named "inventory" in the store's directory has a line with the checksum of each state file (line.go). The
// directory "duplicates" has a second copy of each state file (duplicate.go). The checksum shows which of the two
// copies is intact, so either copy can repair the other. The state files themselves keep RocketMQ's format.
//
// The broker writes its state files through an Inventory, which wraps the file system. So the checksum and the
// duplicate are updated automatically whenever a state file is replaced. This takes three steps. The right column says
// which content of the state file the next start accepts, if the broker crashes after that step:
//
//	step                                          after a crash
//	write "changing" to the line, sync            any content is accepted
//	rename the new file, sync its directory       any content is accepted
//	write the duplicate and the checksum, sync    only this content is accepted
//
// The file "inventory" can itself be damaged. If the checksum of a state file is missing or unreadable there, the state
// file is accepted with any content. So damage to the inventory cannot make an intact state file unusable.
//
// The files are checked at four times:
//   - at the start; this check must also find out whether a changed file is damaged, was edited, or was written by
//     another program (verdict.go, start.go)
//   - before a running broker reads a file, for example for a backup (scrub.go)
//   - during the periodic check of all data (package scrub)
//   - at a stop, so that the next start does not mistake earlier damage for an edit
//
// A file that cannot be repaired is reported as a Fault. Package broker/state then copies the file's data from the
// master, or rebuilds it.
//
// A state file can have a journal, which holds its latest changes. Each journal also has a line in the file "inventory"
// and a second copy in the directory "duplicates". See journal.go.
//
// RocketMQ has no counterpart, and ignores these files.
package inventory
