// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package broadcast supports consumer groups with the attribute deliver.to=all, in which every consumer receives every
// message. For that, the broker tracks the progress of each consumer separately. See docs/develop/broadcasting.md.
//
// RocketMQ has no counterpart of this package. In its broadcasting mode, the clients keep their own offsets. Goddard
// supports that mode too, and the broker's part of it is in offset.Broadcast.
//
// # Terms
//
//   - A member is a record at the broker that holds the offsets of one consumer. The record remains when the consumer's
//     process stops.
//   - The client of a member is the process that currently reads from that member's offsets.
//   - A member is present while its client is connected or has recently asked for messages. Otherwise it has departed.
//   - A member that stays departed for member.expiry has expired. Retention and the removal of queues no longer wait for
//     it, but it keeps its place for KeptFor.
//   - To adopt a member means to become its new client. A restarted process has a new client id, so it must adopt its
//     old member to continue where it stopped.
//
// Each member is stored as a subgroup.Subgroup. Package pop tracks the member's offsets and unacknowledged messages
// under an internal group name, which protocol.MemberGroup builds.
//
// # Adoption
//
// When a new client asks for messages, the broker looks for a departed member whose old client ran on the same host, and
// read the same topic (see Service.fit):
//   - If there is one, the broker assumes that the old client has restarted. The new client adopts that member, and
//     continues from its offsets.
//   - Otherwise the broker creates a member for the new client.
//
// The broker can be wrong, and take a second consumer on the same host for a restart of the first. The new client may
// then get some messages twice, but it misses none (see Service.rewindAdopted).
//
// # New queues
//
// A broker group that gets a topic enrolls the members that read it elsewhere (see Service.Enroll). So a member misses
// nothing if its client learns of the new queues late, or is down.
//
// # Retries
//
// All members share the retry and dead-letter topics of the group. The property ORIGIN_MEMBER of a retried message says
// which member must receive it.
//
// # The group's own offsets
//
// Besides the offsets of each member, the broker stores ordinary consumer offsets for the group. In each topic, they
// follow the slowest present member that reads the topic. Slaves and RocketMQ's tools see only these offsets. The
// master's other parts get the members from package readers.
//
// A new member normally skips the messages that were stored before it joined. The exception is a backlog from the time
// before an operator set deliver.to=all. The first member that reads the topic gets that backlog (see
// Service.HasReader).
//
// # Where to start reading
//
// Service.Admit finds the member for a request. Service.Save stores and replicates the members, and Service.Lead loads
// them at a new master. Service.Run lets members expire, and updates the group's own offsets.
//
// # Locks
//
// Lock order: Service.changing, then Service.mu, then the locks of group.Members and offset.Table.
package broadcast
