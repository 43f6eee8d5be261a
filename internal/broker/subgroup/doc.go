// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package subgroup holds the parts of consumer groups that have their own progress.
//
// # Terms
//
//   - A subgroup is a part of a consumer group that has its own offsets and POP leases. The broker keeps these under
//     the name of the subgroup, as if the subgroup were a consumer group.
//   - The base of a subgroup is the consumer group of which the subgroup is a part.
//   - A consumer lane is a subgroup that takes some of the messages of its base. It also has its own retry topics.
//   - A broadcast member is a subgroup for one member of a group in which each member gets every message. It shares the
//     retry topics of its base.
//
// The Table stores which subgroups exist. It is saved, replicated and backed up like all tables of package state. It
// does not decide which messages a subgroup gets, or when a subgroup expires. Package canary decides that for consumer
// lanes, and package broadcast for broadcast members.
//
// # How to use the table
//
//   - Table.Get and Table.Of read the table. They take no lock and do not allocate, so each request may call them.
//   - Table.Put creates or replaces subgroups at the master. It blocks until the change is on disk and the replicas
//     have it. Until the upgrade is finished, it returns an error that says what to do. Each call writes a record and
//     the file, so call it when a member arrives or leaves, and not for each request.
//   - Subgroup.Start is where a new subgroup starts in all queues: pass Table.LogEnd for "the newest message".
//     Table.StartOffset turns it into an offset in a queue.
//   - Connections are not replicated, so a new master must give members time to connect before it acts on a subgroup
//     without members.
//   - Subgroup.Data holds whatever else a kind has to store.
//   - Table.Remove deletes a subgroup with its offsets, leases and retry topics. If a crash or a failover interrupts
//     the removal, the next master finishes it.
//   - When a consumer group is deleted, its broadcast members are removed, too.
//
// A subgroup need not have an entry in the table of consumer groups. Code that looks up the settings of a broadcast
// member must use those of Subgroup.Base.
//
// RocketMQ has no counterpart.
package subgroup
