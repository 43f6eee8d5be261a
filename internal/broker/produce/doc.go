// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package produce stores what clients send. Besides ordinary messages and batches, it handles replies, send-backs (a
// consumer's request for a retry), the commit or rollback of a transaction, and the recall of a timed message.
//
// The package does not depend on how a request has arrived: it takes decoded requests and returns Go structs. The
// caller must already have checked the client's rights. Response codes and error texts are those of package protocol.
//
// A message is first checked, and then appended to the log. If consumers must not see it yet, it is stored under a
// system topic, where it waits. This applies to messages with a delay level or a delivery time, and to the half
// messages of transactions.
//
// A message that an application has received, and sends on, is a new message (received.go).
//
// There are two ways to store a message. Sender.Start does not wait for the write, and the store reports the result
// through a callback. Sender.Send blocks until the result is known.
//
// Not supported: static topics.
//
// The package corresponds to RocketMQ's classes SendMessageProcessor, EndTransactionProcessor and
// RecallMessageProcessor.
package produce
