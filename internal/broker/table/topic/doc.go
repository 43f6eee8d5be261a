// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package topic stores the settings of a broker's topics. These are the topics that administrators have created,
// auto-created topics, retry and dead-letter topics, and system topics.
//
// A [Table] holds all topics. A [Config] holds the settings of one topic, and is never modified.
//
// An auto-created topic is made from a template, which is a topic whose permission has the inherit bit. A send request
// names both its destination topic and a template, usually TBW102. See [Table.AutoCreate].
//
// The corresponding classes of RocketMQ are TopicConfigManager, TopicConfig and TopicAttributes.
//
// # Durability
//
// The topics are stored in config/topics.json, and the latest changes in a journal beside that file.
//
// After a crash, recovery ignores the messages of a topic whose settings had not reached the disk. A topic that
// Table.Get returns may not be on disk yet, because another request may have just created it. So before you store a
// message in a topic, check Table.Durable, or call Table.WaitDurable where blocking is allowed. Sends wait in this way.
// So does a consumer group's first heartbeat, which creates the group's retry topic.
package topic
