// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package split divides messages between a consumer group and its consumer lanes. A lane is a second consumer group
// that takes some of the messages, for example for a canary release.
//
// In this example, the consumer group "billing-canary" is a lane of the group "billing". The position of a message in
// the commit log, its physical offset, selects the row that applies:
//
//	physical offsets   billing-canary gets          billing gets
//	0 to 3999          nothing                      all messages
//	4000 to 8999       messages with env='canary'   all other messages
//	9000 to 11999      5 percent of the messages    all other messages
//	from 12000         nothing                      all messages
//
// Each row is a rule: it says which messages the lane takes. Tying rules to physical offsets has two advantages:
//   - The group that gets a message depends only on the rules, the message and its physical offset. So "billing" and
//     "billing-canary" never disagree about a message, even if one of them is far behind the other.
//   - A rule also covers topics that are created later, because all topics share the commit log.
//
// This package only applies the rules, when pulls and pops read their queues through Sides.Read. Package canary stores
// and changes the rules.
//
// In the code, "billing" and "billing-canary" are each called a side. The side that gets a message is the message's
// owner. The documentation of package canary defines further terms, such as "base", "family" and "period".
//
// RocketMQ has no counterpart.
package split
