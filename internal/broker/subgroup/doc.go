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
// The type Table holds the list of subgroups. It is saved, replicated and backed up like all tables of package state.
// It does not decide which messages a subgroup gets, or when a subgroup expires. Package canary decides that for
// consumer lanes. Package broadcast decides it for broadcast members.
//
// # How to use the table
//
// Table.Get and Table.Of look up subgroups. They take no lock and do not allocate, so each request may call them.
//
// To create or replace subgroups, call Table.Put on the master:
//   - The call writes the change to the commit log and to the table's file. It blocks until the change is on disk and
//     the replicas have it. So call it when a consumer joins or leaves, and not for each request.
//   - The call fails until the upgrade from a release without subgroups is finished, because that release could not
//     read them after a rollback. The error tells the operator what to do.
//   - Subgroup.Start is the commit log offset at which the subgroup's messages begin. The subgroup skips earlier
//     messages in every queue. To skip all existing messages, set Start to Table.LogEnd. Table.StartOffset converts
//     Start to a queue offset.
//   - Subgroup.Data is for the caller's own data about the subgroup. Packages canary and broadcast each store their own
//     JSON there.
//
// To delete a subgroup with its offsets, leases and retry topics, call Table.Remove:
//   - If a crash or a failover interrupts the removal, the next master finishes it.
//   - Do not remove a subgroup only because it has no consumers right after a failover. They may not have found the new
//     master yet. Package broadcast therefore restarts the expiry timeout of each broadcast member at a new master.
//   - Deleting a consumer group also removes its broadcast members.
//
// A broadcast member has no settings of its own, and no entry in the table of consumer groups. Use the settings of the
// group that Subgroup.Base names.
//
// RocketMQ has nothing like this package.
package subgroup
