// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package broadcast supports consumer groups with the attribute deliver.to=all, in which every consumer receives every
// message. For that, the broker tracks the progress of each consumer separately. See docs/develop/broadcasting.md.
//
// # Terms
//
//   - A member is a record at the broker that holds the offsets of one consumer. The record remains when the consumer's
//     process stops.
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
// When a new client asks for messages, the broker looks for a departed member whose old client ran on the same host:
//   - If there is one, the broker assumes that the old client has restarted. The new client adopts that member, and
//     continues from its offsets.
//   - Otherwise the broker creates a member for the new client.
//
// A restarted client cannot have run at the same time as its old process. So if the old client still asked for messages
// after the new client's first request, they are two different consumers, and no adoption takes place.
//
// If the client's machine crashes and restarts, the adoption happens late:
//  1. The broker still sees the old client's connection as open, so the old member is still present.
//  2. The broker creates a second member for the restarted client.
//  3. The broker notices that the old connection is dead. The old member now counts as departed.
//  4. The client adopts the old member. The broker removes the second member.
//
// # Adoption by the wrong consumer
//
// The broker can mistake a second consumer on the same host for a restart of the first. This happens if the first
// consumer sends no more requests after the second has sent its first request. For example, with the consumers A and B:
//  1. At 9:59:59, A sends its last request. The request waits at the broker for a message.
//  2. At 10:00:00, B sends its first request. A is still connected, so the broker creates separate offsets for B.
//  3. At 10:00:05, a message is stored. A receives it through the waiting request, and then stops.
//  4. The broker takes B for a restart of A, and gives it A's offsets. With these offsets, B would skip the message.
//  5. To prevent that, the broker moves the offsets back to 10:00:00, the time of B's first request.
//  6. B receives the message. If B has already received it with the offsets from step 2, B gets it twice.
//
// The broker does step 5 in every adoption, but never moves an offset forward. So a new client may get some messages
// twice, but it misses none. The offsets move back by at most the group's MemberExpiry, the time for which a departed
// member is kept.
//
// # Retries
//
// All members share the retry and dead-letter topics of the group. The property ORIGIN_MEMBER of a retried message says
// which member must receive it.
//
// # The group's own offsets
//
// Besides the offsets of each member, the broker stores ordinary consumer offsets for the group. The code for lag, for
// draining a broker and for retention reads these offsets, so it need not know about members.
//
// For each topic, progress.go sets the group's offsets to those of the slowest member that reads the topic. Departed
// members are left out, because otherwise the group's offsets could not advance.
//
// # Switching an existing group to deliver.to=all
//
// A new member normally skips the messages that were stored before it joined. But a group may already have a backlog in
// a topic when an operator sets deliver.to=all. So that this backlog is not lost, one member gets it:
//  1. As long as no member reads the topic, the group's own offsets stay at the beginning of the backlog. The broker
//     needs no other state to remember the backlog.
//  2. The first member that reads the topic starts at these offsets, and receives the backlog.
//  3. Later members skip the backlog, like any new member.
//
// # Failover
//
// The master replicates these values for each member:
//   - the random number that identifies the member in its group,
//   - the id of its client,
//   - the time of that client's first request,
//   - whether the client may still adopt an older member (stored.AdoptsBefore).
//
// A new master does not know which members were present, so it treats all of them as present for a while. A present
// member cannot be adopted. So each client has time to reconnect and keep its member.
//
// The new master also restarts the timeout after which a departed member is deleted.
//
// Lock order: Service.changing, then Service.mu, then the locks of group.Members.
//
// RocketMQ has no counterpart of this package. In its broadcasting mode, the clients keep their own offsets. Goddard
// supports that mode too, and the broker's part of it is in offset.Broadcast.
package broadcast
