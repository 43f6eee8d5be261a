// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package metadata stores what all servers of a cluster share: topics, consumer groups, settings and users.
//
// The controllers keep a Table in their raft log. Each server has a Store, which is a copy of that table on the
// server's own disk. The server reads its Store without waiting for the controllers. A server without a controller also
// has a Store, and decides changes by itself.
//
// # Terms
//
//   - An entry is a JSON value that is identified by a kind and a key.
//   - The revision of a table counts its changes. Each entry has the revision of its last change.
//   - A recorded deletion is an entry without a value (a tombstone). From it, a server that was offline learns that
//     something was deleted, and is not merely unknown to the cluster.
//   - The source of a Store is the id of the table that the Store is a copy of.
//   - An import takes place when the source of a Store is not the table of its cluster. The Store then adds those of
//     its entries that the cluster's table lacks.
//
// RocketMQ has no counterpart, because each of its brokers has its own tables. See docs/operate/metadata.md.
package metadata
