// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package converge keeps a broker's topics, consumer groups and configuration equal to their cluster-wide definitions.
// The controllers store these definitions, which are part of the cluster's metadata.
//
// A topic or consumer group is recorded twice: in a broker's own table, and as a definition in the cluster's metadata
// (see metadata.Definition). Either copy can change without the other:
//   - The controllers can change the metadata, even while a broker group has no master.
//   - A master can change its own tables. It auto-creates topics and consumer groups, and it accepts admin requests
//     that are meant for this master alone.
//
// When the two copies differ, the master must find out which of them has changed. For that, it makes a note whenever
// they are equal. This note is called an agreement, and records:
//   - the settings that both copies had,
//   - for a topic, the log position at which the master created it,
//   - the last deletion of that name that the master has carried out,
//   - the id of the cluster ("source" in the code).
//
// Every broker of the broker group stores the agreements. The master compares both copies with the settings in the
// agreement:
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
// # Deleted topics
//
// A master may learn late that a topic was deleted and created again, for example after a network failure. Its log can
// then hold messages of both the old and the new topic, and it must remove only the old ones. To know which messages
// are certainly old, it saves a log position in advance, called a marker (see freshness.go). For example:
//  1. At 10:00, the master notes that its log ends at position 500.
//  2. It then asks the controllers, which confirm that its copy of the metadata is up to date. So any deletion that the
//     master has not seen yet happens after 10:00. The master saves 500 as a marker.
//  3. At 10:05, the master learns that a topic was deleted and created again.
//  4. The master removes the topic's messages before 500, because they were stored before the deletion. It keeps the
//     later ones, because they may belong to the new topic.
//
// The master repeats steps 1 and 2 regularly. It stores the markers together with the agreements.
//
// # When a master deletes its topic
//
// The master deletes a topic only if the metadata explicitly records the deletion. A topic that is merely missing from
// the metadata stays.
//
// Suppose that the metadata records the deletion of the topic "orders". The master's own "orders" may be a different
// topic with the same name. So the master keeps its topic in these four cases, and deletes it in all others:
//   - The master has no agreement for "orders" yet.
//   - The master has already carried out this deletion, so its current "orders" is a newer topic. For example, the
//     metadata says "deleted at 10:00", and the agreement says that deletions up to 10:00 have been carried out.
//   - The master has created "orders" again by itself. For example, the agreement says that "orders" was created at log
//     position 200, but the master's current "orders" was created at position 700.
//   - The broker has moved from cluster A to an unrelated cluster B, and has brought its "orders" along. B has deleted
//     its own "orders". The master can tell the two apart, because the agreement has A's id.
//
// A cluster that was restored with "goddard cluster recover" has a new id too. But its metadata remembers the former
// id, so the master does not treat it as an unrelated cluster.
//
// The same rules apply to consumer groups.
//
// RocketMQ has no counterpart of this package.
package converge
