// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package group holds the consumer groups of a broker: their settings, their members, and which member has locked which
// queue.
//
// [Table] stores the settings of the consumer groups on disk. [Members] holds the connected consumers and producers in
// memory. [Filters] holds the compiled SQL92 expressions of the subscriptions. [Locks] holds the queues that are locked
// for ordered consumption.
//
// A subscription belongs to the group, not to a member. All members should have the same subscriptions. If they differ,
// the newest subscription counts as that of the group.
//
// The corresponding classes of RocketMQ are SubscriptionGroupManager (with the file config/subscriptionGroup.json),
// ConsumerManager, ProducerManager, ConsumerFilterManager (with config/consumerFilter.json) and RebalanceLockManager.
package group
