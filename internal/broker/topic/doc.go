// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package topic stores the settings of a broker's topics. These are the topics that administrators have created,
// auto-created topics, retry and dead-letter topics, and system topics.
//
// A [Config] holds the settings of one topic, and is never modified.
//
// A topic whose permission has the inherit bit is a template for auto-created topics. A send request names a template,
// usually TBW102. If the topic of the send does not exist, it is created with the permission of that template, minus
// the inherit bit. It gets the number of queues that the request asks for, but no more than the template has.
//
// The corresponding classes of RocketMQ are TopicConfigManager, TopicConfig and TopicAttributes. The topics are stored
// in config/topics.json.
//
// # Durability
//
// After a crash, recovery ignores the messages of a topic whose settings had not reached the disk. So broker code calls
// Table.WaitDurable before it stores a message. It must do so even if another request is creating the topic.
//
//   - One lock, Table.mu, is held while a change is made in memory and appended to the journal, a file that lists the
//     latest changes to topics.json. So the journal has the changes in the same order as the memory.
//   - Unlock Table.mu before you wait for the disk. The code that writes the file (JournaledFile) needs the same lock,
//     so the wait would otherwise never end.
//   - A topic that Table.Get returns may not be on disk yet. Before you store a message in the topic, check
//     Table.Durable, or call Table.WaitDurable where blocking is allowed.
//
// # Decisions
//
//   - A request that uses a new topic waits in Table.WaitDurable until the topic's settings are on disk. This applies
//     to sends, and to a consumer group's first heartbeat, which creates the retry topic. Reason: a crash could
//     otherwise lose the topic and its messages. The wait is short, because all waiting requests share one disk sync.
//     For example, the first heartbeats of 20,000 groups take one second in total.
package topic
