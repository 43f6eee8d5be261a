// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package redelivery appends copies of messages that are already in the log: delayed messages that are due, retries,
// and dead letters.
//
//	queue of a system topic ──> Follower ──> Deliverer ──> append ──> wait until stored ──> move the Position
//	request of a client ──────> Requests ──> Copy ───────> append ──> wait until stored ──> answer
//
// A Follower reads the entries of a queue of a system topic, such as SCHEDULE_TOPIC_XXXX. It starts at a Position,
// which survives restarts. A Deliverer restores the original form of the messages that are due, with a function that is
// specific to the system topic, and appends these messages together.
//
// The Position advances when the appended messages are written or synced, as flushDiskType requires. It is saved to
// disk only after the log is synced, so the saved Position is never ahead of the messages on disk. After a crash, the
// Follower starts again at the saved Position. Some messages may then be delivered twice, but no message is lost.
//
// Each delivered message records the physical offset at which it waited in the system topic. From these offsets, a new
// master learns what the previous master has already delivered: see Delivered.
//
// The type Requests detects duplicate requests of clients, so that a message that a consumer sends back twice gets only
// one copy. The outcome of a request is final when the client gets its response.
//
// A record can hold at most message.MaxProperties bytes of properties. A copy needs more properties than the
// original: they record where the message first came from and, while the copy waits, where it will go. So the copy
// can exceed the limit. The function Fit then makes the properties smaller, for example by removing some that the
// broker has added. In this way, every message that the broker has accepted can be redelivered.
//
// The corresponding code of RocketMQ is ScheduleMessageService and AbstractSendMessageProcessor.consumerSendMsgBack.
package redelivery
