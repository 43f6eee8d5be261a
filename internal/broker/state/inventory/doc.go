// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package inventory detects state files of a store that were lost or replaced while the broker was not running.
// Without this check, a missing file would look like an empty table, and an old copy would look like the current
// file.
//
// The file named "inventory" in the store's directory has one line of 128 bytes for each state file:
//
//	path, relative to the store | size and CRC-32 of the content, "none" or "changing" | CRC-32 of both | spaces
//
// An Inventory is a file system wrapper through which the broker replaces its state files, so the tables do not
// need to know about the inventory. Replacing a file takes three steps:
//
//	step                                    after a crash
//	write "changing" to the line, sync      any content is accepted
//	rename the new file, sync its directory any content is accepted
//	write the checksum to the line, sync    only this content is accepted
//
// A line that is missing or only partly written also accepts any content. So a crash never makes a file look lost.
//
// Earlier releases replace state files without updating the inventory. The checksums are then outdated, although no
// file was lost. So the whole inventory is ignored if such a release has used the store. The file retention.json
// shows whether that has happened. Earlier releases rewrite it each time they run, so it then no longer matches its
// line in the inventory.
//
// The journals of state files also have lines in the inventory. See journal.go.
//
// RocketMQ has no counterpart, and ignores the inventory file.
package inventory
