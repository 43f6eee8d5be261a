// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package topic stores the settings of a broker's topics: those created by administrators or by the first message, retry
// and dead-letter topics, and system topics.
//
// A Config is a snapshot that never changes. A topic with the inherit bit in its permission is a template: a message to an
// unknown topic names a template, usually TBW102, and the new topic gets its number of queues and its permission.
//
// RocketMQ: TopicConfigManager, TopicConfig, TopicAttributes, config/topics.json.
//
// # Durability
//
// After a crash, recovery ignores messages of unknown topics. Therefore every sender waits until the topic is durable
// (topic.Table.WaitDurable), also if another request is creating it.
//
//   - Topics and groups are changed in memory and appended to the journal under one lock, so that both have the same order. Waiting for the
//     disk comes after the unlock. JournaledFile needs the same lock to write the file.
//   - A topic that Table.Get returns may not be durable yet. Check Table.Durable, or call Table.WaitDurable where blocking is allowed,
//     before storing a message in it.
//
// # Decisions
//
//   - A topic is on disk before it accepts messages (topic.Table.WaitDurable, broker/lanes.go). Reason: recovery ignores messages of
//     unknown topics; waiting requests share a sync, so that 20,000 first heartbeats take one second.
package topic
