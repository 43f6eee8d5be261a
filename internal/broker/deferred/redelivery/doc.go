// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package redelivery appends copies of messages that are already in the log: delayed messages that are due, retries,
// and dead letters.
//
// A delayed message waits in a queue of a system topic, such as SCHEDULE_TOPIC_XXXX, and then takes the first path
// below. A retry or dead letter takes the second:
//
//	queue of a system topic ──> Follower ──> Deliverer ──> append ──> wait until stored ──> move the Position
//	request of a client ──────> Requests ──> Copy ───────> append ──> wait until stored ──> answer
//
// The parts on these paths are:
//   - [Follower] reads a queue, starting at the saved Position. It has nothing to do with slave brokers.
//   - [Deliverer] takes the messages that are due, restores their original form, and appends them to the log.
//   - [Position] records how far a queue has been delivered.
//   - [Requests] notices when a client asks twice for the retry of the same message, so that only one copy is stored.
//   - [Copy] builds a retry or a dead letter from the original message.
//
// After a crash, the saved [Position] may be too low. The Deliverer therefore looks for an overdue message in the queue
// that it was sent to, before it appends the message (see arrivals.go).
//
// After a failover, the new master should not deliver the same delayed messages again. So each delivered copy holds the
// physical offset of its original. The new master finds these offsets in its log with [FindDelivered].
//
// The corresponding code of RocketMQ is ScheduleMessageService and AbstractSendMessageProcessor.consumerSendMsgBack.
package redelivery
