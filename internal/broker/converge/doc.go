// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package converge keeps the topics, consumer groups and settings of a broker equal to those in the metadata of its
// cluster.
//
// Both the metadata and the broker's own tables can change. The controllers decide changes for the whole cluster, even
// while a broker group has no master. A master auto-creates topics and consumer groups without asking the controllers,
// and accepts requests that are meant for this master alone. When the two differ, the master must find out which of
// them has changed. So it compares both with their last agreement, the state in which they were last equal (see Terms):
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
//   - A marker is a position in the log. The master stored the messages before that position while it knew that its
//     metadata was current. Later messages may be meant for a topic that was deleted and created again without the
//     master's knowledge, so they must not be deleted with the old topic. The marker is stored with the agreements. See
//     freshness.go.
//
// A name alone does not identify a topic, because a topic can be deleted and created again. The metadata identifies
// each creation by the id of the cluster (the source), and by the time when the previous topic of that name was
// deleted. A broker group identifies a creation by the position in the log at which the topic began. An agreement
// connects these two identities.
//
// A master removes a topic or consumer group only if the metadata has recorded its deletion. A missing entry in the
// metadata is not enough. The deletion of an earlier topic or consumer group of the same name does not count. RocketMQ
// has no counterpart.
package converge
