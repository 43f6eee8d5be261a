// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package converge keeps the topics, consumer groups and settings of a broker equal to those in the metadata of its
// cluster.
//
// Both sides can change: the metadata, and the broker's own tables. The controllers change the metadata for the
// whole cluster, even while a broker group has no master. A master changes its tables when it auto-creates topics
// and consumer groups, and when it accepts a request that is meant for this master alone.
//
// When the two sides differ, the master must find out which of them has changed. So it compares each side with
// their last agreement, the state in which they were last equal (see Terms):
//
//	changed since the agreement   what the master does
//	only the definition           It changes its table. Its slaves copy the table as usual.
//	only the master's table       It reports the change to the controllers.
//	both                          It reports its own change, because it has confirmed that change to a client.
//
// # Terms
//
//   - A definition is the entry of a topic or consumer group in the metadata. See metadata.Definition.
//   - An agreement records the settings that a topic or consumer group had when the master's table and the definition
//     were last equal. All brokers of the broker group have the agreements.
//   - An import is the first comparison of a broker group with the metadata of new controllers. It changes nothing that
//     the broker group already has.
//   - A marker is a position in the log, and is stored with the agreements. Up to that position, the master knew
//     that its metadata was current. After it, the topic may have been deleted and created again without the
//     master's knowledge. So the messages after the marker may be meant for the new topic, and must not be deleted
//     with the old topic. See freshness.go.
//
// A name alone does not identify a topic, because a topic can be deleted and created again. The metadata and a
// broker group distinguish these topics in different ways. The metadata uses the id of the cluster (the source),
// and the time when the previous topic of that name was deleted. A broker group uses the position in its log at
// which the topic began. An agreement records that these two identities mean the same topic.
//
// A master removes a topic or consumer group only if the metadata has recorded its deletion. It is not enough that
// the metadata has no entry for it, or has recorded the deletion of an earlier topic or consumer group of the same
// name.
//
// RocketMQ has no counterpart of this package.
package converge
