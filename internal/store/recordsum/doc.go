// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package recordsum stores one checksum for each record of the commit log, in files beside the log. RocketMQ has no
// such files: its records have a checksum only for the body.
//
// The checksums form a table that is indexed by physical offset. The table has one slot for each 88 bytes of the log,
// so the record at offset N uses slot N/88. Every record is longer than 88 bytes, so two records never share a slot.
// The slots are grouped in pages, and each page has its own checksum.
//
// A record's checksum may be unavailable, because it was never stored or its file is damaged. The caller then skips
// this check of the record. So damage to the checksum files never makes a good message unreadable.
//
// When records are removed from the end of the log, their checksums must be removed too. Otherwise a new record at the
// same offset could be compared with the old checksum, and would look damaged. The caller removes checksums with
// Table.Cut or Remove. The removal is on disk when these functions return.
//
// # Locks
//
// A frame is a buffer that holds one page of checksums in memory, and each frame has its own lock. The lock order is:
// Table.saving, frame.mu, Table.mu. Table.Cut locks all frames, in ascending order. Table.Save locks further frames only
// if they are free.
package recordsum
