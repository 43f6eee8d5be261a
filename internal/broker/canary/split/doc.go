// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package split divides messages between a consumer group and its consumer lanes. A lane is another consumer group that
// takes some of the messages, for example for a canary release. The original group and each lane are called sides.
// Pulls and pops read their queues through Sides.Read. Package canary stores and changes the rules that say which
// messages a lane takes, and defines the other terms.
//
// The owner of a message is the consumer group that gets it. Each rule, such as "the lane gets 5 percent", applies to a
// range of physical offsets, so the owner can be computed from the rules, the message and its physical offset alone.
// All readers therefore find the same owner without knowing each other's progress. That is true even in topics that did
// not exist when a rule was made.
//
// In this example, the consumer group "billing-canary" is a lane of the group "billing": it takes over some of that
// group's messages. From log offset 4000 to 9000, the lane gets the messages with env='canary'. From 9000 to 12000, it
// gets 5 percent of the messages. "billing" gets all other messages.
//
//	physical offset   0 ────────── 4000 ────────── 9000 ────────── 12000 ──────────>
//	billing-canary                  [ env='canary' ) [ 5 percent     )
//	billing            all          the others       the others       all
//
// RocketMQ has no counterpart.
package split
