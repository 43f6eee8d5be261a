// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package metasync keeps a broker's topics, consumer groups and configuration equal to their cluster-wide definitions.
// The controllers store these definitions, which are part of the cluster's metadata.
//
// A topic or consumer group is recorded twice: in a broker's own table, and as a definition in the cluster's metadata
// (see metadata.Definition). Either copy can change without the other:
//   - The controllers can change the metadata, even while a broker group has no master.
//   - A master can change its own tables. It auto-creates topics and consumer groups, and it accepts admin requests
//     that are meant for this master alone.
//
// When the two copies differ, the master must find out which of them has changed. For that, it notes their settings
// whenever they are equal. This note is called an agreement, and every broker of the broker group stores it. The master
// compares both copies with the agreement (decide.go):
//   - If only the definition has changed, the master copies the definition into its table. The slaves then copy the
//     table as usual.
//   - If only the table has changed, the master reports the change to the controllers, which update the definition.
//   - If both have changed, the master's table wins, because the master has already told a client that its change
//     succeeded. The master reports its version of the topic or consumer group, and the controllers make that version
//     the definition.
//
// # Joining a cluster
//
// When a broker group first joins a cluster with controllers, its master asks them to add the group's existing topics
// and consumer groups to the metadata. This is called an import. The master repeats it whenever the cluster's id
// changes. If the metadata already has different settings under the same name, the broker group keeps its own.
//
// # Deletions
//
// The master deletes a topic or consumer group only if the metadata explicitly records the deletion. One that is merely
// missing from the metadata stays.
//
// A master may learn late that a topic was deleted and created again, for example after a network failure. It must then
// remove only the messages of the old topic (late.go). To know which messages are certainly old, it regularly saves a
// log position, called a marker (freshness.go).
//
// Start reading at the type Master. RocketMQ has no counterpart of this package.
package metasync
