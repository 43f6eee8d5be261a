// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package attr lists the attributes of topics and consumer groups with their allowed values. Brokers check changes with these tables, and
// tools explain refusals and warn of attributes without effect (RocketMQ: TopicAttributes, SubscriptionGroupAttributes).
package attr
