// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package canary manages consumer lanes, with which a new version of a service gets some of the messages of a consumer
// group. See docs/develop/canary.md. Consumer lanes have nothing to do with the request lanes of package router.
//
// # Terms
//
//   - A lane is a consumer group that takes some of the messages of another group, its base.
//   - A family is a base with its lanes. The base and the lanes are the sides of the family.
//   - A definition is what the user wants: the attributes of the lane's group, see protocol.LaneDefinition.
//   - A rule says which messages a lane takes. A period is a range of the log in which one rule applies.
//   - A cut-over ends a period, begins a period, or both. It is one physical offset, and so applies to all queues.
//     The manual calls it a switch point. It has nothing to do with the cut-over to a mirror.
//   - To roll back means to give an active lane a share of 0 percent.
//   - To fall back means to end the period of a lane that has no member.
//   - To return messages means to copy the unfinished messages of a lane to the retry topic of its base.
//
// # The states of a lane
//
//	                             no member, or deleted
//	defined ──cut-over──> active ───────cut-over───────> returning ──> fallen back or deleted ──> retired
//	                        ^                                                 │
//	                        └─────────────────cut-over────────────────────────┘
//	                                 a member is back, or created again
//
// Each master compares the definitions with its entries in the table of subgroups, and takes the next step for each
// lane (reconcile.go). One goroutine makes all changes. The only exception is the deletion of a base, which drops the
// old rules of that base at once. All progress is in the table of subgroups and in the consumer offsets, so a new
// master continues where the previous master has stopped.
//
// During a cut-over, the family gets no messages (cutover.go). Otherwise the base could skip a message that a new rule
// gives to a lane. If a failover then lost the rule but kept the message, no side would get that message.
//
// An orderly family returns no messages, because retries arrive out of order. Its lanes fall back, and may be deleted,
// only when they have no unread message. At any other cut-over of an orderly family, delivery stops in each queue until
// all sides have finished the messages before the cut-over (order.go).
//
// Package split applies the rules to the reads of consumers. RocketMQ has no counterpart of either package.
package canary
