// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package group holds the consumer groups of a broker: their settings, their members, and which member has locked which
// queue.
//
// [Table] stores the settings of the consumer groups on disk. [Members] holds the connected consumers and producers in
// memory. [Filters] holds the compiled SQL92 expressions of the subscriptions. [Locks] holds the queues that are locked
// for ordered consumption.
//
// Each member reports its subscriptions in its heartbeats, and all members of a group should report the same ones. The
// group itself has one subscription for each topic. If the members disagree, the group gets the newest subscription.
//
// A membership outlasts the failure of a master or a listener. The member is then "away": it has no connection, but
// keeps its subscriptions and its share of the queues (away.go). Its next heartbeat, or a request by which the broker
// recognizes it, connects it again (recognize.go). [Copies] passes the memberships to the next master.
//
// The corresponding classes of RocketMQ are SubscriptionGroupManager (with the file config/subscriptionGroup.json),
// ConsumerManager, ProducerManager, ConsumerFilterManager (with config/consumerFilter.json) and RebalanceLockManager.
package group
