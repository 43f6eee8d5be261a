// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package attr lists the attributes of topics and consumer groups, with the values that each attribute allows. Brokers
// use these lists to check changes of attributes. Tools use them to explain why a change is refused, and to warn about
// attributes that have no effect. The corresponding classes of RocketMQ are TopicAttributes and
// SubscriptionGroupAttributes.
package attr
