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
// The Position advances when the messages are stored as flushDiskType requires. It is saved only after the log is
// synced. So after a crash some messages are delivered twice, but no message is lost.
//
// Each delivered message records its former place in the system topic: see Delivered.
//
// The type Requests detects duplicate requests of clients, so that a message that a consumer sends back twice gets only
// one copy. The outcome of a request is final when the client gets its response.
//
// A record can hold message.MaxProperties bytes of properties. A copy needs more properties than the original, because
// it records where the message first came from and, while it waits, where it will go. The function Fit makes room for
// these properties, so that every message that the broker has accepted can be redelivered.
//
// The corresponding code of RocketMQ is ScheduleMessageService and AbstractSendMessageProcessor.consumerSendMsgBack.
package redelivery
