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
//  3. Returning: new messages go to the base, and the master hands back those that the lane has not finished.
//  4. Retired or Fallen back: all these messages have been returned. If the user deleted the lane, it is Retired, and
//     the master has deleted its offsets and retry topics. If the lane only had no consumers, it is Fallen back, and
//     becomes Active again when a consumer joins it.
//
// The user can create a deleted lane again, even before it is Retired. It then becomes Active again.
//
// # Handing back
//
// Each unfinished message takes the first of three ways that is open to it:
//  1. The lane reassigns it to the base (reassign.go), if the base has not passed it. The base gets it at its place in
//     the queue.
//  2. The master copies it to the retry topic of the base (return.go), if there is evidence that the base gets the
//     copy, and that a late message does no harm (keep.go). For a retry, it copies the stored original (original.go).
//  3. The lane keeps it, and reports a fault. The master tries the second way again in each round, and a member makes
//     the lane Active again. If newer messages must not overtake the kept one, the lane does not stop at all.
//
// An Active lane does the same in the topics that its members do not subscribe to. After a fallback, a lane goes on
// taking the messages of the topics that its base does not read.
//
// Reassigned spans, exact shares, periods for some topics and inactive lanes that keep messages need data format 7.
//
// # Terms
//
//   - A family is a base with all its lanes. The base and the lanes are the groups of the family.
//   - A message is unfinished if the group that gets it has not read it yet, or has not acknowledged it yet.
//   - A rule, such as "5 percent", says which messages a lane takes. A new rule applies only to new messages.
//   - A period is the range of the commit log to which one rule applies. Its bounds are physical offsets, so they are
//     the same for all queues.
//   - A cut-over is the physical offset at which a period begins or ends. The manual calls it a switch point.
//   - A rollback changes the rule of a lane to 0 percent. The lane stays Active, and keeps the messages that it has
//     already taken.
//
// # Where the state is stored
//
// The definition of a lane is the configuration that the user has asked for. It is stored in the attributes of the
// lane's consumer group (see protocol.LaneDefinition).
//
// Each master stores the actual state of its lanes in a subgroup.Table. All progress is in that table and in the
// consumer offsets, so a new master continues where the previous master has stopped.
//
// A single background goroutine changes the state of the lanes. The exceptions are Service.RemoveGroup,
// Service.PrepareReset and Service.PrepareGrowth, which run on the goroutine of their caller.
//
// # Where to start reading
//
//   - reconcile.go compares the state of each lane with its definition, and moves the lane to its next state.
//   - cutover.go changes rules. For groups that consume in order, order.go keeps the order across such a change.
//   - growth.go keeps the keys of a topic with their group when the topic gets more queues.
//   - stop.go ends the rule of a lane, and retire.go removes deleted lanes.
package canary
