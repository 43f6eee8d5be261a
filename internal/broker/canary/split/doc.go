// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package split divides messages between a consumer group and its consumer lanes. A lane is another consumer group that
// takes some of the messages, for example for a canary release. The original group and each lane are called sides.
// Pulls and pops read their queues through Sides.Read.
//
// A rule says which messages a lane takes. This package only applies the rules. Package canary stores and changes them,
// and its documentation defines the other terms used in the code, such as "base", "family" and "period".
//
// The consumer group that gets a message is called the message's owner. Each rule, such as "the lane gets 5 percent",
// applies to a range of physical offsets (positions in the commit log). This has two advantages:
//   - The owner depends only on the rules, the message and its physical offset. So all sides agree on the owner without
//     knowing each other's progress.
//   - A rule also covers topics that are created later, because all topics share the commit log.
//
// In this example, the consumer group "billing-canary" is a lane of the group "billing":
//
//	physical offsets   billing-canary gets          billing gets
//	0 to 3999          nothing                      all messages
//	4000 to 8999       messages with env='canary'   all other messages
//	9000 to 11999      5 percent of the messages    all other messages
//	from 12000         nothing                      all messages
//
// RocketMQ has no counterpart.
package split
