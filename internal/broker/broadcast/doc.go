// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package broadcast supports consumer groups with the attribute deliver.to=all, in which every consumer receives every
// message. For that, the broker tracks the progress of each consumer separately. See docs/develop/broadcasting.md.
//
// # Terms
//
//   - A member is the broker's record of how far one consumer has read the topics of a group. A member is not a
//     process: it remains when the consumer stops.
//   - The client of a member is the process that currently reads from that member's offsets.
//   - A member is present while its client is connected or has recently asked for messages. Otherwise it has departed.
//   - To adopt a member means to become its new client. A restarted process has a new client id, so it must adopt its
//     old member to continue where it stopped.
//
// Each member is stored as a subgroup.Subgroup. Package pop tracks the member's offsets and unacknowledged messages
// under an internal group name, which protocol.MemberGroup builds.
//
// # Adoption
//
// A new client adopts a departed member whose old client ran on the same host. If there is no such member, the client
// gets a new member.
//
// A member cannot be adopted if its old client has asked for messages after the new client's first request. The two
// clients then ran at the same time, so the new one is not a restart of the old one.
//
// After a machine fails, the adoption happens late:
//  1. The broker still sees the old client's connection as open, so the old member is still present.
//  2. The restarted client gets a new member.
//  3. The old member departs. The client adopts the old member and gives up the new one.
//
// An adoption never skips messages. Suppose that the new client first asked at 10:00, and the old client received
// messages stored until 10:01. The broker then moves the adopted member's offsets back to 10:00. So a wrong adoption
// may deliver messages twice, but loses none.
//
// # Retries
//
// All members share the retry and dead-letter topics of the group. The property ORIGIN_MEMBER of a retried message says
// which member must receive it.
//
// # The group's own offsets
//
// The group also has offsets under its own name. For each topic, progress.go copies them from the slowest present
// member that reads the topic. So the code for lag, for draining a broker and for retention need not know about
// members. Departed members are left out, so that they cannot keep the group's offsets from advancing.
//
// A group may have unread messages when an operator sets deliver.to=all. Only one consumer gets these messages, as in
// an ordinary group. The group's offsets in a topic stay unchanged until the first member reads that topic. That member
// starts at these offsets. This needs no extra state and no time limit.
//
// # Failover
//
// The master replicates each member's number, its client id, and the time of that client's first request. The slaves do
// not learn which members are present. So a new master treats all members as present for a while. Each client can then
// reconnect before another client adopts its member. The new master also restarts the timeout after which a departed
// member is deleted.
//
// Lock order: Service.changing, then Service.mu, then the locks of group.Members.
//
// RocketMQ has no counterpart of this package. In its broadcasting mode, the clients keep their own offsets. Goddard
// supports that mode too, and the broker's part of it is in offset.Broadcast.
package broadcast
