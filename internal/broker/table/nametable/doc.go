// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package nametable provides a map from names to values for many readers and few writers. The broker uses it for
// topics, for consumer groups, and for the offsets of each pair of topic and group.
//
// Reads take no lock and do not allocate, because writes are copy-on-write: a write copies a map, changes the copy, and
// publishes it. To keep writes cheap, the table is split into 1024 maps, and a write copies only one of them.
//
// Each write copies about 1/1024 of the table, so writes get slower as the table grows. The time to add n names is
// therefore proportional to n*n. Adding 20,000 names takes some milliseconds.
//
// [ValidTopic] and [ValidGroup] define which names a topic or a group may have.
package nametable
