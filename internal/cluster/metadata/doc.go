// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package metadata stores what all servers of a cluster share: topics, consumer groups, settings and users.
//
// Each server keeps the metadata in a Store on its own disk. A Store works in one of two ways:
//   - If the server's process runs a controller, the Store is a copy of the cluster's metadata, which the controllers
//     keep in their raft log. The server reads this copy without waiting for the controllers.
//   - Otherwise the Store holds only this server's own metadata, and the server changes it directly. Such a Store is
//     not shared, even if controllers run in other processes.
//
// # Terms
//
//   - An entry is a JSON value that is identified by a kind, such as Topics, and a key, such as the name of a topic.
//   - A Table is the set of entries that the cluster shares. Its revision counts its changes. Each entry has the
//     revision of its last change.
//   - An import adds a server's own entries to the cluster's Table, if the Table lacks them. For example, a server that
//     ran alone before it joined the cluster imports the topics that it created during that time.
//   - A recorded deletion is an entry without a value (a tombstone). A server that was offline may still hold the
//     deleted entry. The tombstone prevents that server from importing it.
//   - A source is an id that distinguishes one cluster's Table from all others. A Store saves this id with its copy. So
//     the Store notices when the controllers have a different Table, for example after the cluster was rebuilt.
//
// RocketMQ has no such shared metadata: each Java broker keeps its own topics and consumer groups. The page
// docs/operate/metadata.md describes the feature for operators.
package metadata
