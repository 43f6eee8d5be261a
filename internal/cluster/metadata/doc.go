// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package metadata stores what all servers of a cluster share: topics, consumer groups, settings and users.
//
// The controllers keep a Table in their raft log. Each server has a Store: a copy of this table on its own disk, which it reads without
// waiting. A server without a controller has the same Store, and decides changes itself.
//
//   - entry: a JSON value with a kind and a key
//   - revision: counts the changes of a table. An entry has the revision of its last change
//   - recorded deletion: an entry without a value. It shows a server that was away that something was deleted, not merely unknown
//   - source: id of the table of which a Store is a copy
//   - import: a Store whose source is not the table of its cluster adds the entries that this table lacks
//
// RocketMQ has no counterpart: each of its brokers has its own tables. See docs/operate/metadata.md.
package metadata
