// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package metadata stores what all servers of a cluster share: topics, consumer groups, settings and users.
//
// The controllers keep a Table in their raft log. Each server has a Store, which is a copy of that table on the
// server's own disk. The server reads its Store without waiting for the controllers. If no controller runs in the
// server's own process, the Store copies nothing, and the server changes it directly.
//
// # Terms
//
//   - An entry is a JSON value that is identified by a kind, such as Topics, and a key, such as the name of a topic.
//   - The revision of a table counts its changes. Each entry has the revision of its last change.
//   - A recorded deletion is an entry without a value (a tombstone). A server that was offline may hold an entry that
//     the cluster does not have. The tombstone shows that the cluster has deleted this entry.
//   - A source is an id that distinguishes one cluster's Table from all others. A Store saves this id with its copy. So
//     the Store notices when the controllers have a different Table, for example after the cluster was rebuilt.
//   - An import adds a server's own entries to the cluster's table, if that table lacks them. For example, a server
//     that ran alone before it joined the cluster imports the topics that it created during that time.
//
// RocketMQ has no such shared metadata: each Java broker keeps its own topics and consumer groups. The page
// docs/operate/metadata.md describes the feature for operators.
package metadata
