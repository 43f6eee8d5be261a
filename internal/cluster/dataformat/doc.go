// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package dataformat records which kinds of records a store contains, and keeps brokers from writing records that another broker of
// their replica group would not understand.
//
//   - format: a number that increases with each new kind of record. A binary understands all formats up to Current
//   - stored format: the format of a directory. It rises just before the first record of a new kind is written or copied, and never falls
//   - finished format: the limit of the stored format, so that the previous version can run again. Package broker/upgrade raises it
//   - member: another broker of the replica group. A member that reports no format understands Base
//   - peer: a member with a replication connection to this broker
//
// RocketMQ has no counterpart, and ignores the files of this package. See docs/internals/formats/version.md.
package dataformat
