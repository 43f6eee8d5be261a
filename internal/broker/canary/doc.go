// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package canary supports canary releases, in which a new version of a service gets some of the messages of a consumer
// group. The new version consumes them through a consumer group of its own, which is called a consumer lane. See
// docs/develop/canary.md. (The lanes of package router are unrelated: they are worker pools.)
//
// # Terms
//
//   - A lane is a consumer group that takes some of the messages of another group, its base.
//   - A family consists of a base group and all its lanes. Each consumer group in a family is called a side.
//   - A definition is the configuration of a lane that the user has asked for. It is stored in the attributes of the
//     lane's consumer group (see protocol.LaneDefinition).
//   - A rule says which messages a lane takes. A period is a range of the log in which one rule applies.
//   - A cut-over is the point in the log at which a lane's rule begins, changes or ends. It is a physical offset, so
//     one value serves all queues. The manual calls it a switch point. It has nothing to do with the cut-over to a
//     mirror.
//   - A message of a lane is unfinished if the lane has not read it yet, or has not acknowledged it yet.
//
// Rolling back, returning and falling back are three different things:
//   - The user "rolls back" a lane by setting it to take 0 percent of the new messages. The lane stays active, and
//     keeps its unfinished messages.
//   - The master "returns" the unfinished messages of a lane by copying them to the retry topic of the base.
//   - A lane "falls back" automatically when it has had no consumers for too long. The base then gets both the new
//     messages and the lane's unfinished messages.
//
// # The states of a lane
//
// A consumer lane passes through these states:
//  1. Defined: the user has created the lane, but it takes no messages yet.
//  2. Active: the lane takes the messages that match its rule. This state begins and ends with a cut-over. It ends when
//     the user deletes the lane, or when the lane has had no consumers for too long.
//  3. Returning: new messages go to the base. The master copies the lane's unfinished messages to the base too.
//
// When all unfinished messages are returned, the lane enters one of two states, depending on why it stopped:
//   - Fallen back: the lane had no consumers. It becomes active again when a consumer joins it.
//   - Retired: the user deleted the lane. The master has deleted the lane's offsets and retry topics too.
//
// So deleting a lane takes time: the lane goes from Active through Returning to Retired. The user can create the lane
// again, during or after these steps, and it then becomes active again.
//
// Each master stores the actual state of its consumer lanes in a subgroup.Table. The code in reconcile.go compares that
// state with what the user has configured, and moves each lane to its next state. All progress is stored in that table
// and in the consumer offsets, so a new master continues where the previous master has stopped.
//
// The rules of a deleted lane stay stored, because the base must keep skipping the messages that the lane took. If the
// user later deletes the base together with its offsets, Service.RemoveGroup drops these rules. A lane that the user
// has not deleted keeps its rules, and continues to exist even after its base is deleted.
//
// A single background goroutine changes the state of the lanes. The only exception is RemoveGroup, which runs on the
// goroutine of the request.
//
// When a lane's rule changes, cutover.go pauses delivery to the base and all its lanes. Delivery continues when the new
// rule is on disk and on the replicas. Without this pause, a message could be lost:
//  1. The new rule gives a message to a lane, so the base skips the message.
//  2. The master fails. The new master has the message, but not the new rule.
//  3. The message belongs to the base again, but the base has already moved past it.
//
// In two cases, the master cannot return a lane's unread messages to the retry topic of the base:
//   - The base or one of its lanes consumes in order. The retry topic would deliver the messages out of order.
//   - The base's consumers read no retry topic, as with lite pull or broadcasting.
//
// The messages then wait until a consumer of the lane reads them, or an operator skips them. Until then, the lane can
// neither fall back nor be retired.
//
// Groups that consume in order need one more step when a lane is added or its rule changes. The later messages of a key
// may then go to a different group than the earlier ones, and could overtake them. So in each queue, order.go holds
// back the later messages until the base and all its lanes have finished the earlier ones.
//
// Package canary manages the rules that say which messages a lane takes. Package split applies them when consumers
// read. RocketMQ has no counterpart of either package.
package canary
