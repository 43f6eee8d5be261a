// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package reclaim finds out whether removing files frees space. It frees none while a snapshot, a hard link or another
// program that has the files open keeps their blocks.
//
// A Watch measures the disk right before and after each removal, and then at intervals. Other writers only raise the usage,
// so each fall between two measurements counts as freed space, however the usage changes in the long run. Some file systems
// free space late: XFS after milliseconds, btrfs and ZFS with their next commit. Until then, a removal is pending. The Watch
// asks for that commit, and gives up on a removal some seconds after it.
//
// A single removal proves nothing, because a burst of another writer can hide it. So the disk counts as keeping deleted files
// only after the size of two full files has been removed in vain. That ends when a large removal frees space again, or
// when much of the kept space returns.
//
// RocketMQ has no counterpart.
package reclaim
