// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package lagtrend decides whether a consumer group falls behind, from readings of its progress in a topic.
//
// The observed period, called the window, is divided into four steps. A group begins to fall behind if all of the
// following is true:
//   - The lag has grown in every step, by more than a tenth of the whole growth. So a burst that lasts for less than
//     half of the window does not count.
//   - The growth is at least 10 messages, and at least 5 % of the messages that have arrived.
//   - The lag exceeds what has arrived in the last step. So the delay of offset commits does not count.
//   - The group has consumed something in the second half of the window. Otherwise the group is stuck, not slow.
//
// The group continues to fall behind while it consumes, and its lag is larger than half a window earlier.
//
// Brokers apply this rule in package groupcheck. The console applies the rule on behalf of Java brokers, because
// RocketMQ has no such check.
package lagtrend
