// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package broadcast gives each member of a consumer group with the attribute deliver.to=all its own progress. See
// docs/develop/broadcasting.md.
//
// # Terms
//
//   - A member is one position in the topics of a group. It is stored as a subgroup.Subgroup, and package pop keeps its
//     offsets and leases under an internal name (protocol.MemberGroup).
//   - The client of a member is the process that receives for it now. Client ids change with each start, so a member
//     can pass from one client to another one on the same host.
//   - A member is present while its client is connected or has recently asked for messages. Otherwise it has departed.
//
// # Rules
//
//   - A client that has no member yet adopts a departed member of its host, if that member has made no request since
//     the first receive of the client. Otherwise the client gets a new member.
//   - When a machine fails, its connections stay open for a while. The successor then gets a new member at first, and
//     exchanges it for the old member once that has departed.
//   - An adoption never skips messages: the member goes back to the first receive of its new client if it is ahead of
//     that time. So a wrong guess about a departure causes duplicates, but no loss.
//   - All members share the retry and dead-letter topics of the group. A retry names its member in a property.
//   - The offsets of the group itself follow the slowest present member that reads the topic (progress.go). So lag,
//     drain and retention need not know about members, and departed members hold nothing back.
//   - The offsets from before deliver.to=all stay until a member reads their topic. That member starts at them. So the
//     backlog goes to one member, as it would have before, and the switch needs no state and no time limit.
//
// Only the numbers and clients of the members are replicated. A new master gives all members time to connect, and
// begins their expiry anew.
//
// Lock order: Service.changing, then Service.mu, then the locks of group.Members.
//
// RocketMQ has no counterpart. Its broadcasting mode keeps the offsets in the clients: see offset.Broadcast.
package broadcast
