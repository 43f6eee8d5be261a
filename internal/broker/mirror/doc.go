// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package mirror copies a broker group of another cluster. See docs/operate/mirror.md.
//
// # Terms
//
//   - The source is the cluster that is copied, or the master of one of its broker groups. A source never waits for a
//     mirror.
//   - The promotion is the decision of the mirror's controllers that a broker group stops copying its source, and
//     elects a master of its own.
//
// A mirror keeps the name of the broker group and the position of each record, because clients identify messages by
// their position. It follows these rules:
//
//  1. The mirror reads only records that the source has confirmed.
//  2. A table that holds progress, such as consumer offsets, is applied only when the copied log has reached that
//     progress. Progress ahead of the log would lose messages, whereas progress behind the log only repeats them.
//  3. On each new connection, the mirror compares its last record with the source. The mirror stops if the records
//     differ, or if the source's retention has removed records that the mirror lacks.
//  4. A mirror appends no records of its own. So each of its servers can read the source independently, and their logs
//     differ only in length.
//  5. Objects in tiered storage are copied to an object store that belongs to the mirror. Two clusters that shared an
//     object store would delete each other's objects.
//
// RocketMQ has no counterpart.
package mirror
