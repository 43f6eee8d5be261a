// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package deletions records the deletions of topics and consumer groups, so that a deletion can resume after a crash or
// at another master.
//
// The package stores two kinds of entries:
//   - A pending deletion has begun and has not finished yet.
//   - A tombstone holds the physical offset at which a light message queue, or the parent topic of lite topics, was
//     deleted. The messages of a deleted queue stay in the log, and code that rebuilds queues from the log must
//     skip them. For an ordinary topic, that code recognizes old messages because the settings of the topic record
//     when it was created. Light message queues have no settings, so they need the tombstone. A tombstone is kept
//     until retention has removed the part of the log that contains its offset.
//
// RocketMQ has no counterpart, and ignores the files of this package.
package deletions
