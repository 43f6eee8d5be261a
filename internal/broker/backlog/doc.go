// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package backlog estimates how many of the unread messages in a queue match the filter of a consumer group. The
// lag, in contrast, counts all unread messages.
//
// In a short range of offsets, the matching messages are counted exactly. In a long range, they are counted in
// evenly spaced samples, and the count is scaled up to the whole range.
//
// RocketMQ: ConsumerLagCalculator, ConsumeQueue.estimateMessageCount (estimateAccumulation).
package backlog
