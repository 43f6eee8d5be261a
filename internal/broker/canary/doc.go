// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package canary manages consumer lanes, with which a new version of a service gets some of the messages of a consumer
// group. See docs/develop/canary.md. Consumer lanes have nothing to do with the request lanes of package router.
//
// # Terms
//
//   - A lane is a consumer group that takes some of the messages of another group, its base.
//   - A family consists of a base group and all its lanes. Each consumer group in a family is called a side.
//   - A definition is the configuration of a lane that the user has asked for. It is stored in the attributes of the
//     lane's consumer group (see protocol.LaneDefinition).
//   - A rule says which messages a lane takes. A period is a range of the log in which one rule applies.
//   - A cut-over is the point in the log at which a lane's rule starts to apply, is replaced, or stops applying. It is
//     a physical offset, so one value serves all queues. The manual calls it a switch point. It has nothing to do with
//     the cut-over to a mirror.
//   - To roll back means to give an active lane a share of 0 percent.
//   - To fall back means to end the rule of a lane that has no consumers, so that the lane takes no new messages.
//   - To return messages means to copy the unfinished messages of a lane to the retry topic of its base.
//
// # The states of a lane
//
// A lane passes through these states:
//   - Defined: the user has created the lane, but its rule does not apply yet. A cut-over makes the lane active.
//   - Active: the lane takes the messages that match its rule. If the lane falls back or is deleted, another cut-over
//     ends the rule.
//   - Returning: the rule has ended, and the lane's unfinished messages are being copied to its base.
//   - Fallen back or deleted: the lane takes no messages. If a consumer joins the lane again, or the deleted lane is
//     created again, a cut-over makes the lane active again.
//   - Retired: the lane is deleted and has returned all messages. Its offsets and retry topics are deleted too.
//
// Each master stores the actual state of its lanes in a subgroup.Table. It compares that state with what the user has
// configured, and moves each lane to its next state (reconcile.go). One goroutine makes all changes, with one
// exception: the request that deletes a base group with its offsets also drops the rules of the group's deleted lanes
// (Service.RemoveGroup). All progress is stored in the subgroup.Table and in the consumer offsets, so a new master
// continues where the previous master has stopped.
//
// While a rule is being changed, the base group and its lanes get no messages until the new rule is committed
// (cutover.go). Without this pause, a message could be lost. Suppose that the base group skips a message because the
// new rule gives it to a lane, and a failover then loses the rule but keeps the message. The message belongs to the
// base group again, but that group has already moved past it.
//
// If the base group or one of its lanes consumes in order, a lane cannot pass its unfinished messages to the base
// group's retry topic, because retries arrive out of order. So the lane must have read all its messages before it can
// fall back or be deleted.
//
// When a lane is added, or its filter or percentage changes, the later messages of a key may go to a different group
// than the earlier ones. Groups that consume in order must still process the earlier messages first. So delivery stops
// in each queue until the base group and all its lanes have finished the messages from before the change (order.go).
//
// Package split applies the rules to the reads of consumers. RocketMQ has no counterpart of either package.
package canary
