// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package topic stores the settings of a broker's topics. These are the topics that administrators have created,
// auto-created topics, retry and dead-letter topics, and system topics.
//
// A [Config] holds the settings of one topic, and is never modified.
//
// An auto-created topic is made from a template, which is a topic whose permission has the inherit bit. A send request
// names both its destination topic and a template, usually TBW102. If the destination does not exist, it is created
// with the template's permission, minus the inherit bit. It gets the number of queues that the request asks for, but no
// more than the template has.
//
// The corresponding classes of RocketMQ are TopicConfigManager, TopicConfig and TopicAttributes. The topics are stored
// in config/topics.json.
//
// # Durability
//
// After a crash, recovery ignores the messages of a topic whose settings had not reached the disk. A topic that
// Table.Get returns may not be on disk yet, because another request may have just created it. So before you store a
// message in a topic, check Table.Durable, or call Table.WaitDurable where blocking is allowed.
//
// Code that changes a topic must follow two rules:
//   - Hold Table.mu while you make the change in memory and append it to the journal, a file that lists the latest
//     changes to topics.json. The journal then has the changes in the order in which they were made.
//   - Unlock Table.mu before you wait for the disk. The code that writes the journal (JournaledFile) needs the same
//     lock, so the wait would otherwise never end.
//
// # Decisions
//
//   - A request that uses a new topic waits in Table.WaitDurable until the topic's settings are on disk. This applies
//     to sends, and to a consumer group's first heartbeat, which creates the retry topic. Reason: a crash could
//     otherwise lose the topic and its messages. The wait is short, because all waiting requests share one disk sync.
//     For example, the first heartbeats of 20,000 groups take one second in total.
package topic
