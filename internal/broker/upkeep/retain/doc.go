// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package retain keeps wanted messages after their log file is removed, so that a backlog costs only its own size. See
// docs/operate/retention.md and docs/internals/formats/segments.md. RocketMQ has no counterpart.
//
// Package hold says which messages are wanted, and package diskshare which of them have room. This package measures
// them (measure.go), and moves them to the disk of the log (place.go).
//
// # Terms
//
//   - A range is the part of a queue that outlives the log. A queue has at most one. It begins at the lowest wanted
//     offset, and ends where the log begins or later, so readers see one unbroken queue.
//   - The catalog lists the ranges. It is a replicated table (package state), and only the master changes it.
//   - A segment is a local file with messages of any ranges, in the layout of a tiered object (package segmentfile).
//   - A hole is a part of a range that is neither in a segment of this broker nor in its log.
//
// The catalog names no files. Each broker writes, rewrites and removes its own segments, and the index of each segment
// says which parts of which ranges it has. A range has a random id, so the segments of a deleted topic or of a
// discarded log never pass for those of a later range.
//
// # Moving
//
// When retention wants to remove the first log file, the master takes these steps (move.go):
//  1. It asks what is wanted, and commits the ranges that reach into the file.
//  2. It copies their messages from the file to segments, and syncs these.
//  3. It commits that the file is decided.
//  4. It asks again. If more is wanted now, for example after a reset, it returns to step 1.
//
// Before any broker removes a log file, it has copied what its catalog wants from that file, and saved the catalog.
// Until the file is decided, a replica or a mirror also keeps it by the rules of package hold, which apply wherever
// nothing moves. If it must remove the file earlier, it continues each range with all messages of the file.
// A file without wanted messages causes no record and no copy.
//
// The brokers of a process copy one file at a time to a disk. Each keeps its turn until its file is removed.
//
// A crash or a failover between two steps leaves the log file in place, and the next master begins again at step 1.
// A commit that has failed may still reach the replicas, so the master takes it back before it changes anything else.
//
// # Freeing space
//
// In each round of cleaning, the master shortens the ranges to what is still wanted and has room (plan.go). It saves
// the offsets first, so no crash takes back the commit for which a message has gone. Stale messages also go when a replica
// or a mirror asks for room (stale.go).
//
// Each broker then removes the segments that no range needs, rewrites those of which less than half is needed, and joins
// small ones (rewrite.go). While space is short, it rewrites sooner. It saves the catalog first, so a start never finds a
// range whose segments it has removed.
//
// # Compression
//
// A block is compressed when its messages are older than compressLogAfter, or the disk is half full (compress.go). A segment
// with plain blocks is rewritten once that holds for all of them. Nothing unpacks a segment, because Java reads none.
// Backlogs and size limits count uncompressed bytes, so that all replicas agree. Disk levels count the bytes of the files.
//
// # Holes
//
// A broker has holes if it is new, if it had to remove a file before the master, or after damage. It fetches the missing
// messages (fetch.go). Until then, reads of them fail and skip nothing, and a replica is not elected. A master asks its
// replicas. If none has the messages, or those that might stay silent for lostAfter, it logs the loss and writes a block
// without records, which readers pass over like a damaged part of the log. It first keeps what is intact in a damaged
// block, and reports the rest to package lost. A single flipped bit is corrected, and makes no hole (damage.go).
//
// # Locks
//
// The order is: the turn to copy, Segments.saving, Segments.committing, Segments.changing, the locks of the log. The mutexes of catalog
// and shelf are held only for moments, and no other lock is taken meanwhile.
package retain
