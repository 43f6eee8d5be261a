// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package subgroup keeps the list of subgroups. A subgroup lets some consumers of a consumer group have their own
// offsets, separate from those of the rest of the group.
//
// # Terms
//
//   - A subgroup is a part of a consumer group that has its own offsets and POP leases. The broker keeps these under
//     the name of the subgroup, as if the subgroup were a consumer group. A POP lease records that a message was
//     delivered by POP and is not acknowledged yet.
//   - The base of a subgroup is the consumer group of which the subgroup is a part.
//   - A consumer lane is a subgroup that receives some of its consumer group's messages, for example to try out a new
//     version of a service. It has its own retry topics.
//   - A broadcast member is a subgroup for a single consumer. It is used in consumer groups in which every consumer
//     gets every message. It shares the retry topics of its consumer group.
//
// The type Table holds the list of subgroups. It is saved, replicated and backed up like all tables of package state.
// It does not decide which messages a subgroup gets, or when a subgroup expires. Two other packages decide that:
// package canary for subgroups that get a part of their group's messages (consumer lanes), and package broadcast for
// subgroups of one consumer that gets every message (broadcast members).
//
// # How to use the table
//
//   - Table.Get and Table.Of look up subgroups. They take no lock and do not allocate, so each request may call them.
//   - Table.Put creates or replaces subgroups, and must be called on the master. It blocks until the change is on disk
//     and the replicas have it. Each call writes to the log and to the table's file, so call it when a consumer joins
//     or leaves, and not for each request. While an upgrade from an older release can still be rolled back, Put returns
//     an error that tells the operator what to do.
//   - Subgroup.Start is an offset in the commit log. The subgroup gets no message that is stored before it, in any
//     queue. To skip all existing messages, set it to Table.LogEnd. Table.StartOffset converts it to a queue offset.
//   - Right after a failover, a subgroup may seem to have no consumers, because they have not yet connected to the new
//     master. The new master must give them time to connect before it treats the subgroup as unused.
//   - Subgroup.Data holds further state. Its format depends on the kind of subgroup.
//   - Table.Remove deletes a subgroup with its offsets, leases and retry topics. If a crash or a failover interrupts
//     the removal, the next master finishes it.
//   - When a consumer group is deleted, the subgroups of its broadcasting consumers (broadcast members) are removed,
//     too.
//
// The table of consumer groups may have no entry for a subgroup. A broadcast member (the subgroup of a single
// broadcasting consumer) uses the settings of its consumer group. To get them, look up the group that Subgroup.Base
// names.
//
// RocketMQ has nothing like this package.
package subgroup
