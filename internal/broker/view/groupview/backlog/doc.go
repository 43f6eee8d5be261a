// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package backlog estimates how many of the unread messages in a queue match the filter of a consumer group. The
// lag, in contrast, counts all unread messages.
//
// If a queue has few unread messages, each of them is tested against the filter, and the count is exact. If it has
// many, only evenly spaced samples are tested, and the count is scaled up.
//
// The corresponding code of RocketMQ is the class ConsumerLagCalculator and the method
// ConsumeQueue.estimateMessageCount (setting estimateAccumulation).
package backlog
