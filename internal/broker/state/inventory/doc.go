// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package inventory finds the state files of a store that were lost or replaced while the broker did not run. Without it, a missing file
// looks like an empty table, and an old copy like the present one.
//
// The file inventory in the directory of the store has a line of 128 bytes for each state file:
//
//	path, relative to the store | size and CRC-32 of the content, "none" or "changing" | CRC-32 of both | spaces
//
// An Inventory is the file system through which the broker replaces these files, so the tables need not know about it:
//
//	step                                    after a crash
//	write "changing" to the line, sync      any content is accepted
//	rename the new file, sync its directory the same
//	write the checksum to the line, sync    only this content is accepted
//
// A line that is torn or missing accepts any content, too. So a crash never makes a file look lost. Earlier releases replace files without
// updating the inventory. They are recognized by retention.json, which they write in each run: then all lines are ignored.
//
// Journals have lines, too: see journal.go.
//
// RocketMQ has no counterpart, and ignores the file.
package inventory
