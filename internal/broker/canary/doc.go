// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package canary supports canary releases, in which a new version of a service gets some of the messages of a consumer
// group. The new version consumes them through a consumer group of its own, which is called a consumer lane. See
// docs/develop/canary.md. (The lanes of package router are unrelated: they are worker pools.)
//
// This package decides which messages a lane takes, and package split applies that decision when consumers read.
// RocketMQ has no counterpart of either package.
//
// # Lanes and their rules
//
// A lane takes some of the messages of another consumer group, its base. For example, the lane "billing-canary" takes 5
// percent of the messages of the base "billing". A base and all its lanes form a family.
//
// A rule, such as "5 percent", says which messages a lane takes. The user can change the rule, and the change applies
// only to new messages. So over time a lane has several rules, each for one period: a range of the commit log.
//
// The point in the log at which a period begins or ends is a cut-over. It is a physical offset, so one value serves all
// queues. (The manual calls it a switch point. It has nothing to do with the cut-over to a mirror.)
//
// # The states of a lane
//
// A consumer lane passes through these states:
//  1. Defined: the user has created the lane, but it takes no messages yet.
//  2. Active: the lane takes the messages that match its rule. This state ends when the user deletes the lane, or when
//     the lane has had no consumers for too long.
//  3. Returning: new messages go to the base. The master also returns the lane's unfinished messages, which are those
//     that the lane has not read or not acknowledged. It does so by copying them to the retry topic of the base.
//
// When all unfinished messages are returned, the lane enters one of two states, depending on why it stopped:
//   - Fallen back: the lane had no consumers. It becomes active again when a consumer joins it.
//   - Retired: the user deleted the lane. The master has deleted the lane's offsets and retry topics too.
//
// A lane cannot reach either state while it has unread messages that the master cannot return. These messages wait
// until a consumer of the lane reads them, or an operator skips them. The master cannot return them in two cases:
//   - A group of the family consumes in order. The retry topic would deliver the messages out of order.
//   - The base's consumers read no retry topic, as with lite pull or broadcasting.
//
// To "roll back" a lane only means to set its rule to 0 percent. The lane stays active, and keeps its unfinished
// messages.
//
// # Changing a rule
//
// When a lane's rule changes, cutover.go pauses delivery to the whole family. Delivery continues when the new rule is
// on disk and on the replicas. Without this pause, a message could be lost:
//  1. The new rule gives a message to a lane, so the base skips the message.
//  2. The master fails. The new master has the message, but not the new rule.
//  3. The message belongs to the base again, but the base has already moved past it.
//
// Groups that consume in order need one more step when a lane is added or its rule changes. The later messages of a key
// may then go to a different group than the earlier ones, and could overtake them. So in each queue, order.go holds
// back the later messages until the whole family has finished the earlier ones.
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
package canary
