// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package lagtrend decides whether a consumer group is falling behind in a topic. It does so by comparing samples of
// the group's progress over time.
//
// The observed period, called the window, is divided into four equal steps. By default, the window is 2 minutes and a
// step is 30 seconds. A group begins to fall behind if all of the following is true:
//   - The lag has grown steadily: each step contributes more than a tenth of the total growth. For example, if the lag
//     has grown by 1,000 messages, it must have grown by more than 100 in every step. So a short burst of sends does
//     not count.
//   - The lag has grown by at least 10 messages, and by at least 5 % of the messages that arrived in the window.
//   - The lag is larger than the number of messages that arrived in the last step. A smaller lag may only mean that the
//     consumers have not committed their newest offsets yet.
//   - The group has consumed something in the second half of the window. Otherwise the group is stuck, not slow.
//
// Once a consumer group has begun to fall behind, it keeps that status for as long as two conditions hold: the group
// still consumes, and its lag is larger than it was half a window earlier (one minute by default).
//
// Goddard's brokers call this package from package groupcheck. Java brokers do not check whether a consumer group falls
// behind, so the console runs the check for them.
package lagtrend
