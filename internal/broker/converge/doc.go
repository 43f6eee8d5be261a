// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package converge keeps a broker's topics, consumer groups and configuration equal to their cluster-wide definitions.
// The controllers store these definitions, which are part of the cluster's metadata.
//
// Topics and consumer groups are recorded both in a broker's own tables and in the cluster's metadata. Either copy can
// change without the other:
//   - The controllers can change the metadata, even while a broker group has no master.
//   - A master can change its own tables. It auto-creates topics and consumer groups, and it accepts admin requests
//     that are meant for this master alone.
//
// When the master's table differs from a definition (an entry in the metadata), the master must find out which of the
// two has changed. So it compares both with the agreement, a saved copy of their state when they were last equal:
//   - If only the definition has changed, the master copies the definition into its table. The slaves then copy the
//     table as usual.
//   - If only the table has changed, the master reports the change to the controllers, which update the definition.
//   - If both have changed, the master's table wins, because the master has already told a client that its change
//     succeeded. The master reports its version of the topic or consumer group, and the controllers make that version
//     the definition.
//
// # Terms
//
//   - A definition is the entry of a topic or consumer group in the cluster's metadata. See metadata.Definition.
//   - An agreement is a saved copy of the settings of a topic or consumer group, from the last time when the master and
//     the cluster's metadata had the same settings. It also has values that tell a deleted topic from a new one of the
//     same name (see below). Every broker of the broker group stores the agreements.
//   - In an import, the controllers take a broker group's existing topics and consumer groups into the metadata. The
//     master starts an import when its broker group first joins a cluster with controllers. It starts another whenever
//     the cluster's id changes. If the metadata already has different settings under the same name, the import does not
//     overwrite the broker group's own settings.
//   - A marker is a log position that tells the master which messages of a deleted topic it can safely remove (see
//     below). Markers are stored with the agreements.
//
// # Deleted topics
//
// A master may learn late that a topic was deleted and created again, for example after a network failure. Its log can
// then hold messages of both the old and the new topic, and it must remove only the old ones. A marker shows which
// messages are certainly old (see freshness.go). For example:
//  1. At 10:00, the master notes that its log ends at position 500.
//  2. It then asks the controllers, which confirm that its copy of the metadata is up to date. So any deletion that the
//     master has not seen yet happens after 10:00. The master saves 500 as a marker.
//  3. At 10:05, the master learns that a topic was deleted and created again.
//  4. The master removes the topic's messages before 500, because they were stored before the deletion. It keeps the
//     later ones, because they may belong to the new topic.
//
// The master repeats steps 1 and 2 regularly.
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
//     its own "orders". The master can tell the two apart, because the agreement has A's id ("source" in the code).
//
// A cluster that was restored with "goddard cluster recover" has a new id too. But its metadata remembers the former
// id, so the master does not treat it as an unrelated cluster.
//
// The same rules apply to consumer groups.
//
// RocketMQ has no counterpart of this package.
package converge
