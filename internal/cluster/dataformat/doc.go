// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package dataformat records which kinds of records a store contains. It also keeps a broker from writing records that
// another broker of its broker group would not understand.
//
// # Terms
//
//   - A format is a number that increases with each new kind of record. This binary understands all formats from the
//     constant Base up to the constant Current.
//   - The finished format is the highest format that the broker may write. It rises when an upgrade is finished, which
//     rules out a rollback to the previous version. See package broker/replica/upgrade.
//   - The stored format is the format that a program must understand to read the data directory. The broker raises it
//     just before it writes or copies the first record of a new kind, and never lowers it.
//   - A member is another broker of the broker group. A member that reports no format, such as a RocketMQ broker, is
//     assumed to understand only Base.
//   - A peer is a member that has a replication connection to this broker.
//
// For example, an upgrade from format 10 to format 11 raises the three numbers one after the other:
//
//	event                                    constant Current   finished format   stored format
//	the new binary starts                    11                 10                10
//	the upgrade finishes                     11                 11                10
//	before the first record of the new kind  11                 11                11
//
// RocketMQ has nothing like this package, and a Java broker ignores the files that this package writes. The page
// docs/internals/formats/version.md describes them.
package dataformat
