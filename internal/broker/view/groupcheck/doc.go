// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package groupcheck detects consumer groups that are misconfigured or stuck. It finds these faults:
//   - Members of a group have different subscriptions.
//   - A queue waits at a message that only a member with another filter wants (see package rollout).
//   - Two processes use the same client id.
//   - No member consumes a queue.
//   - Members that choose their queues themselves leave some out.
//   - A member does not reach all brokers. This takes the rosters of several brokers, see roster.go.
//   - A member has stopped committing offsets, or a member of a group with deliver.to=all has stopped receiving.
//   - A group consumes more slowly than messages arrive (see package lagtrend).
//   - An ordered POP consumer does not get past one message, so the later messages cannot be delivered.
//   - A committed offset is beyond the end of its queue.
//   - Unread messages are in queues that the topic no longer offers for reading.
//   - POP or gRPC consumers receive FIFO messages out of order.
//   - POP or gRPC consumers take or finish no messages. This takes the reports of all brokers, see pop_work.go.
//   - Clients try to join a group that this broker does not have.
//   - All members of a group are paused.
//   - The unread messages of a group fill the disk (see package hold).
//
// A Checker periodically checks all consumer groups that have members. When it finds a fault, such as a stuck consumer,
// it logs the fault once, and logs again when the fault is resolved. In between, the fault is counted in a metric and
// returned by the request CHECK_CONSUMER_GROUPS.
//
// The broker cannot check the progress of groups that store their offsets themselves: broadcasting groups, and pull
// consumers that never commit.
//
// A queue without unread messages is never reported for lack of progress, because its offset has no reason to advance.
//
// RocketMQ does not detect misconfigured or stuck consumer groups. Its tools only show offsets.
package groupcheck
