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
//  2. The mirror applies the source's consumer offsets only after it has copied the messages before these offsets.
//     The same holds for other tables that record how far messages were processed. Otherwise an offset could lie
//     beyond the end of the mirror's log, and after a promotion, consumers would skip new messages. An offset that
//     is too low is less harmful: consumers only receive some messages twice.
//  3. On each new connection, the mirror compares its last record with the source. The mirror stops copying in two
//     cases. If the records differ, the two logs have different histories. If the source's retention has removed
//     records that the mirror lacks, the copy would have a gap.
//  4. A mirror appends no records of its own. So each of its servers can read the source independently, and their logs
//     differ only in length.
//  5. Objects in tiered storage are copied to an object store that belongs to the mirror. Two clusters that shared an
//     object store would delete each other's objects.
//
// RocketMQ has no counterpart.
package mirror
