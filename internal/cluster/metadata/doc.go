// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package metadata stores what all servers of a cluster share: topics, consumer groups, settings and users.
//
// The controllers keep a Table in their raft log. Each server has a Store, which is a copy of that table on the
// server's own disk. The server reads its Store without waiting for the controllers. A server without a controller also
// has a Store, and applies changes to it directly.
//
// # Terms
//
//   - An entry is a JSON value that is identified by a kind, such as Topics, and a key, such as the name of a topic.
//   - The revision of a table counts its changes. Each entry has the revision of its last change.
//   - A recorded deletion is an entry without a value (a tombstone). A server that was offline may hold an entry that
//     the cluster does not have. The tombstone shows that the cluster has deleted this entry.
//   - The source is the id of a Table. Each Store remembers the source of the Table that it copies.
//   - An import adds a server's own entries to the cluster's table, if that table lacks them. For example, a server
//     that ran alone before it joined the cluster imports the topics that it created during that time.
//
// RocketMQ has no such shared metadata: each Java broker keeps its own topics and consumer groups. The page
// docs/operate/metadata.md describes the feature for operators.
package metadata
