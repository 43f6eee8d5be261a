// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package redelivery appends copies of messages that are already in the log: delayed messages that are due, retries,
// and dead letters.
//
// These are the main parts of the package:
//   - The type Follower reads a queue. It has nothing to do with slave brokers.
//   - The type Deliverer appends the messages that are due.
//   - The type Position records how far a queue has been delivered.
//   - The type Requests notices when a client asks twice for the retry of the same message.
//   - The function Copy builds a retry or a dead letter from the original message.
//
// A delayed message takes the first path below, and a retry or dead letter takes the second:
//
//	queue of a system topic ──> Follower ──> Deliverer ──> append ──> wait until stored ──> move the Position
//	request of a client ──────> Requests ──> Copy ───────> append ──> wait until stored ──> answer
//
// Delayed messages wait in the queues of a system topic, such as SCHEDULE_TOPIC_XXXX. A Follower reads such a queue,
// starting at the saved Position. The Deliverer takes the messages that are due, restores their original form, and
// appends them to the log together. How a message is restored depends on the system topic.
//
// A Position records how far a queue of a system topic has been delivered. It advances when the delivered messages are
// stored: written to the log with ASYNC_FLUSH, or synced to disk with SYNC_FLUSH.
//
// A Position is saved to disk only after the log is synced. So after a crash it may be too low, but never too high:
// some messages may be delivered twice, but none is lost.
//
// After a failover, the new master should not deliver the same delayed messages again. So when a master delivers a
// message, it writes the physical offset of the waiting original into the delivered copy. The new master finds these
// offsets in its log with FindDelivered.
//
// If a consumer asks twice for the retry of the same message, only one copy is stored. The type Requests detects such
// duplicates. The consumer gets its response only after the store has reported whether the copy was stored.
//
// A copy has more properties than the original, for example the name of the original topic. These can push it over the
// size limit for properties (message.MaxProperties). The function Fit then shrinks the properties, for example by
// removing some that the broker has added. So every message that the broker has accepted can be delivered.
//
// The corresponding code of RocketMQ is ScheduleMessageService and AbstractSendMessageProcessor.consumerSendMsgBack.
package redelivery
