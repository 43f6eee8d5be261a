// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package converge keeps the topics, consumer groups and settings of a broker equal to their cluster-wide definitions.
// The controllers store these definitions, which are part of the cluster's metadata.
//
// Topics and consumer groups are recorded both in a broker's own tables and in the cluster's metadata. The two can come
// to differ in two ways. The controllers can change the metadata, even while a broker group has no master. And a master
// can change its own tables: it auto-creates topics and consumer groups, and it accepts admin requests that are meant
// for this master alone.
//
// When the master's table differs from a definition (an entry in the metadata), the master must find out which of the
// two has changed. So it compares both with the agreement, a saved copy of their state when they were last equal:
//
//	changed since the agreement   what the master does
//	only the definition           It changes its table. Its slaves copy the table as usual.
//	only the master's table       It reports the change to the controllers.
//	both                          It reports its own change, because it has confirmed that change to a client.
//
// # Terms
//
//   - A definition is the entry of a topic or consumer group in the cluster's metadata. See metadata.Definition.
//   - An agreement is a saved copy of the settings of a topic or consumer group, from the last time when the master and
//     the cluster's metadata had the same settings. Every broker of the broker group stores the agreements.
//   - An import happens when a broker group gets controllers for the first time, or gets new ones. The master then
//     reports the group's topics and consumer groups to these controllers. An import changes nothing that the broker
//     group already has.
//   - A marker is a position in the log. The master wrote everything before this position while its copy of the
//     metadata was known to be up to date. Markers are stored with the agreements.
//
// A master that learns late of a topic's deletion must not delete newer messages. Suppose that a topic is deleted and
// created again while the master cannot reach the controllers. The messages that the master stores meanwhile may be
// meant for the new topic. So the master remembers the log position up to which its metadata was known to be current
// (the marker), and keeps the messages after that position. See freshness.go.
//
// A name alone does not identify a topic, because a topic can be deleted and created again under the same name. The old
// and the new topic are told apart as follows:
//   - In the metadata, a topic is identified by the id of the cluster (called the source), and by the time when the
//     previous topic of that name was deleted.
//   - In a broker group, a topic is identified by the log position at which it began.
//
// A broker saves the last state of a topic on which it agreed with the cluster's metadata (the agreement). That state
// includes the topic's identity in the metadata and its starting position in the log. So the broker can tell whether
// its topic is the one that the metadata describes, or another topic of the same name.
//
// A master deletes a topic only if the cluster's metadata explicitly records the deletion. A topic that is merely
// missing from the metadata is kept. If a topic was deleted and then created again, the recorded deletion of the old
// topic does not delete the new topic. The same rules apply to consumer groups.
//
// RocketMQ has no counterpart of this package.
package converge
