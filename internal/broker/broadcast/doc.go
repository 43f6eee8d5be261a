// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package broadcast gives each member of a consumer group with the attribute deliver.to=all its own progress. See
// docs/develop/broadcasting.md.
//
// # Terms
//
//   - A member is the progress of one consumer in the topics of a group. It is stored as a subgroup.Subgroup, and
//     package pop keeps its offsets and leases under an internal name (protocol.MemberGroup).
//   - The client of a member is the process that receives for it now. Client ids change with each start, so a member
//     can pass from one client to another one on the same host. The new client then adopts the member.
//   - A member is present while its client is connected or has recently asked for messages. Otherwise it has departed.
//
// # Rules
//
//   - A client that has no member yet adopts a departed member of its host, if that member has made no request since
//     the first receive of the client. Otherwise the client gets a new member.
//   - When a machine fails, its connections stay open for a while. So the restarted client gets a new member at first.
//     When the old member has departed, the client adopts the old member and gives up the new one.
//   - An adoption never skips messages. If the member has read messages that were stored after the first receive of its
//     new client, the member goes back to the time of that receive. So a wrong guess about a departure causes
//     duplicates, but no loss.
//   - All members share the retry and dead-letter topics of the group. A retry names its member in a property.
//   - The offsets of the group itself follow the slowest present member that reads the topic (progress.go). So lag,
//     drain and retention need not know about members, and departed members hold nothing back.
//   - When a group gets deliver.to=all, it keeps its offsets in a topic until a member reads that topic. That member
//     starts at these offsets. So the backlog goes to one member, as it would without the attribute. Setting the
//     attribute therefore needs no extra state and no time limit.
//
// The number, the client and the start time of each member are replicated, but not whether the member is present. So a
// new master gives all members time to connect, and restarts their expiry times.
//
// Lock order: Service.changing, then Service.mu, then the locks of group.Members.
//
// RocketMQ has no counterpart. Its broadcasting mode keeps the offsets in the clients: see offset.Broadcast.
package broadcast
