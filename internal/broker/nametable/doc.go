// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package nametable provides a map from names to values for many readers and few writers. The broker uses it for
// topics, for consumer groups, and for the offsets of each pair of topic and group.
//
// Reads take no lock and do not allocate. To allow that, a write never changes a map that readers use, but replaces it
// with a changed copy. The table is split into 1024 such maps, so that a write copies only a small part of the entries.
// So filling a table with n names copies about n²/2048 entries, which takes some milliseconds for 20,000 names.
//
// [ValidTopic] and [ValidGroup] define which names a topic or a group may have.
package nametable
