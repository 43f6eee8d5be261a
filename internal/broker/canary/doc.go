// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package canary supports canary releases, in which a new version of a service gets some of the messages of a consumer
// group. See docs/develop/canary.md.
//
// For example, the old version consumes as the group "billing". The new version consumes as "billing-canary", which
// takes 5 percent of the messages away from "billing". The group "billing-canary" is called a lane, and "billing" is
// its base. A base can have several lanes.
//
// This package decides which messages a lane takes, and package split applies that decision when consumers read.
// RocketMQ has no counterpart of either package.
//
// # The states of a lane
//
// A lane passes through these states:
//  1. Defined: the user has created the lane, but it takes no messages yet.
//  2. Active: the lane takes its share of the messages. This state ends when the user deletes the lane, or when the
//     lane has had no consumers for too long.
//  3. Returning: new messages go to the base. The master also returns the messages that the lane has not read or not
//     acknowledged, by copying them to the retry topic of the base.
//  4. Retired or Fallen back: all these messages have been returned. If the user deleted the lane, it is Retired, and
//     the master has deleted its offsets and retry topics. If the lane only had no consumers, it is Fallen back, and
//     becomes Active again when a consumer joins it.
//
// In two cases, the master cannot return unread messages. The lane then stays Active until one of its consumers reads
// them, or an operator skips them:
//   - The base or one of its lanes consumes in order. The retry topic would deliver the messages out of order.
//   - The base's consumers read no retry topic, as with lite pull or broadcasting.
//
// # Changing a rule
//
// A rule, such as "5 percent", says which messages a lane takes. A new rule applies only to new messages, so the master
// remembers which rule applies to which range of the commit log. Such a range is called a period. Its bounds are
// physical offsets, so they are the same for all queues.
//
// To "roll back" a lane only means to change its rule to 0 percent. The lane stays Active, and keeps the messages that
// it has already taken.
//
// When a rule changes, cutover.go pauses delivery to the base and all its lanes. Delivery continues when the new rule
// is on disk and on the replicas. Without this pause, a message could be lost:
//  1. The new rule gives a message to a lane, so the base skips the message.
//  2. The master fails. The new master has the message, but not the new rule.
//  3. The message belongs to the base again, but the base has already moved past it.
//
// Groups that consume in order need one more step when a lane is added or its rule changes. The later messages of a key
// may then go to a different group than the earlier ones, and could overtake them. So in each queue, order.go holds
// back the later messages until the base and all its lanes have finished the earlier ones.
//
// # Deleting a lane or its base
//
// Deleting a lane takes time: the lane goes from Active through Returning to Retired. The user can create the lane
// again, during or after these steps, and it then becomes active again.
//
// The master keeps the periods of a deleted lane, because the base must still skip the messages that the lane took. If
// the user later deletes the base together with its offsets, Service.RemoveGroup drops these periods.
//
// Deleting a base does not delete its lanes. They continue to exist, and keep their periods.
//
// # Where the state is stored
//
// The configuration that the user has asked for is the lane's definition. It is stored in the attributes of the lane's
// consumer group (see protocol.LaneDefinition). Each master stores the actual state of its lanes in a subgroup.Table.
// The code in reconcile.go compares that state with the definition, and moves each lane to its next state.
//
// All progress is stored in that table and in the consumer offsets, so a new master continues where the previous master
// has stopped.
//
// A single background goroutine changes the state of the lanes. The only exception is RemoveGroup, which runs on the
// goroutine of the request.
//
// # Names in the code
//
//   - A family is a base with all its lanes. Each consumer group in a family is called a side.
//   - A message is unfinished if the side that gets it has not read it yet, or has not acknowledged it yet.
//   - A cut-over is the physical offset at which a period begins or ends. The manual calls it a switch point.
//
// The lanes of package router (worker pools) and the cut-over to a mirror cluster have nothing to do with this package.
package canary
