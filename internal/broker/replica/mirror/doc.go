// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package mirror continuously copies the messages and state of a broker group from another cluster to this one, so that
// this cluster can take over if the other fails. See docs/operate/mirror.md.
//
// Start reading at [Follower], which does the copying for one broker. RocketMQ has no counterpart.
//
// # Terms
//
//   - The source is the cluster that is copied, or the master of one of its broker groups. A source never waits for a
//     mirror.
//   - The promotion is the moment when a broker group of the mirror takes over: it stops copying its source, and gets
//     a master of its own. The mirror's controllers make this decision.
//
// # Rules
//
// A mirror uses the same broker group names as its source, and stores each record at the same offset, because clients
// identify a message by broker group and offset.
//
// A mirror follows these rules while it copies:
//
//  1. The mirror reads only the records before the source's confirm offset, which are those that the source's own
//     consumers may see.
//
//  2. The mirror applies a consumer offset of the source only after it has copied the messages before that offset.
//     Otherwise the offset could lie beyond the end of the mirror's queue. If the mirror then took over, consumers
//     would skip its first new messages. The same rule applies to the other tables that record progress.
//
//  3. On each new connection, the mirror compares its last record with the source. If the records differ, the two logs
//     have different histories, and the mirror stops copying. It also stops if the source has already deleted records
//     that the mirror lacks, because the copy would have a gap.
//
//  4. Each server of the mirror reads from the source independently. This is safe because a mirror appends no records
//     of its own. The servers' logs are exact copies of the source's log, and differ only in length.
//
//  5. Objects in tiered storage are copied to an object store that belongs to the mirror. Two clusters that shared an
//     object store would delete each other's objects.
package mirror
