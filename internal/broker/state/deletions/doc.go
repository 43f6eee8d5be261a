// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package deletions records the deletions of topics and consumer groups, so that a deletion can resume after a crash or
// at another master.
//
// The package stores two kinds of entries:
//   - A pending deletion has begun and has not finished yet.
//   - A tombstone holds the physical offset at which a light message queue, or the parent topic of lite topics, was
//     deleted. These queues have no settings that record when they were created. So code that rebuilds them from the
//     log needs the tombstone to skip the deleted messages. A tombstone is kept until retention has removed the part of
//     the log that contains its offset.
//
// RocketMQ has no counterpart, and ignores the files of this package.
package deletions
