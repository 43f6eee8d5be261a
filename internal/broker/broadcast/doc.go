// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package broadcast supports consumer groups with the attribute deliver.to=all, in which every consumer receives every
// message. For that, the broker tracks the progress of each consumer separately. See docs/develop/broadcasting.md.
//
// # Terms
//
//   - A member is the progress of one consumer in the topics of a group. It is stored as a subgroup.Subgroup. Package
//     pop tracks its offsets and unacknowledged messages under an internal group name, which protocol.MemberGroup
//     builds.
//   - The client of a member is the process that currently receives the member's messages. A restarted process has a
//     new client id, but should continue where it has stopped. So a new client can take over (adopt) the member of an
//     earlier client on the same host.
//   - A member is present while its client is connected or has recently asked for messages. Otherwise it has departed.
//
// # Rules
//
//   - A new client continues from the stored progress of a client on the same host that has gone away. In other words,
//     it adopts a departed member. If there is none to adopt, the client gets a new member. A member cannot be adopted
//     if its old client has asked for messages after the new client's first request. The two clients then ran at the
//     same time, so the new one is not a restart of the old one.
//   - When a machine fails, the broker still sees its connections as open for a while, so its old member cannot be
//     adopted yet. The restarted client therefore gets a new member at first. Once the old member counts as departed,
//     the client adopts the old member and gives up the new one.
//   - An adoption never skips messages. Suppose that the new client first asked for messages at 10:00, and the adopted
//     member has already read messages that were stored after 10:00. The member's offsets then go back to 10:00. So if
//     the broker wrongly takes a client for departed, messages may be delivered twice, but none is lost.
//   - All members share the retry and dead-letter topics of the group. The property ORIGIN_MEMBER of a retried message
//     says which member must receive it.
//   - The group also has offsets under its own name. For each topic, progress.go copies them from the slowest present
//     member that reads the topic. So the code for lag, for draining a broker and for retention need not know about
//     members. Departed members are left out, so that they cannot keep the group's offsets from advancing.
//   - A group may have unread messages when an operator sets deliver.to=all. The group's offsets in a topic then stay
//     unchanged until the first member reads that topic, and that member starts at these offsets. So one member gets
//     the unread messages, as it would without the attribute. This needs no extra state and no time limit.
//
// The master replicates each member's identifying number, client id and start time to its slaves. It does not replicate
// whether a member's client is still there. So after a failover, the new master gives all clients time to connect. It
// also restarts the timeout after which a member without a client is deleted.
//
// Lock order: Service.changing, then Service.mu, then the locks of group.Members.
//
// RocketMQ has no counterpart of this package. In its broadcasting mode, the clients keep their own offsets. Goddard
// supports that mode too, and the broker's part of it is in offset.Broadcast.
package broadcast
