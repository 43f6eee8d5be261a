// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package rollout keeps a consumer group from skipping messages while its members have different filters, as they do
// during a rolling deployment that changes the filter.
//
// The members of a clustering group share one offset in each queue. So a message that one member passes over is gone
// for all. With this package, a read stops at a message that its reader rejects and another member wants. The queue
// then waits until one of these events:
//   - A member that wants the message reads the queue. For POP consumers, that is the next pop of such a member. A pull
//     consumer gets the queue only in a rebalance, usually when the last old member has stopped.
//   - No member wants the message any more, because those that did have left or are paused.
//   - The filters have differed for filterRolloutTimeout. Such messages then become dead letters (overdue.go), and
//     the broker logs an event.
//
// Service.Find returns the Mismatch of a group in a topic, and package permit applies it to each read. Package
// groupcheck reports the queues that wait.
//
// A Memory keeps the different filters through a restart or a failover, until their members have had time to return.
// The timeout then begins anew. RocketMQ has no counterpart.
package rollout
