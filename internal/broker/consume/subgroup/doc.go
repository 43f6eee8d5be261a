// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package subgroup keeps the list of subgroups. A subgroup lets some consumers of a consumer group have their own
// offsets, separate from those of the rest of the group.
//
// # Terms
//
// A subgroup consists of some consumers of one consumer group, which is called its base. The broker stores the
// subgroup's offsets and POP leases as if it were a separate consumer group. A POP lease records that a message was
// delivered by POP and is not acknowledged yet.
//
// There are two kinds of subgroups:
//   - A consumer lane is a subgroup that receives some of its consumer group's messages, for example to try out a new
//     version of a service. It has its own retry topics.
//   - A broadcast member is a subgroup for a single consumer. It is used in consumer groups in which every consumer
//     gets every message. It shares the retry topics of its consumer group.
//
// # The table
//
// The type Table holds the list of subgroups. It is saved, replicated and backed up like all tables of package state.
// Table.Get and Table.Of look up subgroups. The master changes the list with Table.Put and Table.Remove.
//
// The table does not decide which messages a subgroup gets, or when a subgroup expires. Package canary decides that for
// consumer lanes. Package broadcast decides it for broadcast members.
//
// RocketMQ has nothing like this package.
package subgroup
