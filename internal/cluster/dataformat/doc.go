// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package dataformat records which kinds of records a store contains. It also keeps a broker from writing records that
// another broker of its replica group would not understand.
//
// # Terms
//
//   - A format is a number that increases with each new kind of record. This binary understands all formats up to the
//     constant Current.
//   - The stored format is the format that a program must understand to read a data directory. The broker raises it
//     just before it writes or copies the first record of a new kind, and never lowers it.
//   - The finished format is the format of the last finished upgrade, and the newest format that the broker may write.
//     Package broker/upgrade raises it only at the end of an upgrade. Until then, the broker writes no new kinds of
//     records, so the previous version of Goddard can still open the data directory.
//   - A member is another broker of the replica group. A member that reports no format, such as a RocketMQ broker, is
//     assumed to understand only the oldest format, which is the constant Base.
//   - A peer is a member that has a replication connection to this broker.
//
// RocketMQ has nothing like this package, and a Java broker ignores the files that this package writes. The page
// docs/internals/formats/version.md describes them.
package dataformat
