// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package deletions records the deletions of topics and groups, so that they can resume after a crash or at another master.
//
//	pending    a deletion that has begun and is not finished
//	tombstone  the physical offset at which a light message queue, or a parent of lite topics, was deleted. These queues have no settings
//	           that say when they were created, so whoever builds them from the log needs it. It is kept while the log reaches back so far
//
// RocketMQ has no counterpart, and ignores the files of this package.
package deletions
