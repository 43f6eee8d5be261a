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
//   - A cut-over is the point in the log at which a lane's rule starts to apply, is replaced, or stops applying. It is
//     a physical offset, so one value serves all queues. The manual calls it a switch point. It has nothing to do with
//     the cut-over to a mirror.
//   - To roll back means to give an active lane a share of 0 percent.
//   - To fall back means to end the rule of a lane that has no consumers, so that the lane takes no new messages.
//   - To return messages means to copy the unfinished messages of a lane to the retry topic of its base.
//
// # The states of a lane
//
// A consumer lane passes through these states:
//   - Defined: the user has created the lane, but it takes no messages yet.
//   - Active: from a certain point in the log (a cut-over), the lane takes the messages that match its rule. Another
//     cut-over ends the rule if the lane is deleted, or if it falls back because it has no consumers.
//   - Returning: the rule has ended, and the lane's unfinished messages are being copied to its base group.
//   - Fallen back or deleted: the lane takes no messages. It becomes active again if a consumer joins the lane that has
//     fallen back, or if the deleted lane is created again.
//   - Retired: the lane is deleted and has returned all messages. Its offsets and retry topics are deleted too.
//
// Each master stores the actual state of its consumer lanes in a subgroup.Table. The code in reconcile.go compares that
// state with what the user has configured, and moves each lane to its next state. All progress is stored in that table
// and in the consumer offsets, so a new master continues where the previous master has stopped.
//
// One goroutine makes all changes to the state of the lanes. The only exception is Service.RemoveGroup, which runs in
// the request that deletes a base group together with its offsets. It drops the rules of the group's deleted lanes.
//
// When the rule that selects a lane's messages changes, cutover.go stops delivery to the base group and all its lanes
// until the new rule is committed. Without this pause, a message could be lost. Suppose that the base group skips a
// message because the new rule gives it to a lane, and a failover then loses the rule but keeps the message. The
// message belongs to the base group again, but that group has already moved past it.
//
// When a lane ends, its unfinished messages are normally copied to the retry topic of its base group. But retries
// arrive out of order. So if the base group or one of its lanes consumes in order, nothing is copied. Instead, a lane
// can end (fall back or be deleted) only after it has read all its messages.
//
// When a lane is added, or its filter or percentage changes, the later messages of a key may go to a different group
// than the earlier ones. Groups that consume in order must still process the earlier messages first. So for such
// groups, order.go holds back the later messages in each queue until the base group and all its lanes have finished the
// messages from before the change.
//
// Package canary manages the rules that say which messages a lane takes. Package split applies them when consumers
// read. RocketMQ has no counterpart of either package.
package canary
