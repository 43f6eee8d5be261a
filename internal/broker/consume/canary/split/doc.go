// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package split divides the messages of a consumer group between that group and other groups, for example for a canary
// release. A group that takes some of another group's messages is called a lane.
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
//   - All topics share the commit log, so one range of physical offsets serves for all their queues. That includes
//     topics that are created after the rule.
//
// This package only applies the rules, when pulls and pops read their queues through Divider.Read. Package canary
// stores and changes the rules.
//
// The group that gets a message is called its owner. Other terms are defined in the documentation of package canary.
//
// RocketMQ has no counterpart.
package split
