// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package httpconsumer consumes messages on behalf of programs that receive and acknowledge them over HTTP. See
// docs/develop/http.md.
//
// Normally, this package serves an HTTP request for messages by sending a POP request to a broker. With each message,
// the HTTP client gets a receipt, a string with which it later acknowledges the message. The receipt contains the
// broker's POP receipt handle. So all state is at the brokers, and any server can serve any HTTP request. The code is
// in pop.go and receipt.go.
//
// In some cases, the server that gets the HTTP request joins the consumer group and uses pull instead of POP (pull.go):
//   - Other members of the group use pull. POP would deliver messages twice, because it ignores how these members have
//     divided the queues among themselves.
//   - The brokers are Java brokers.
//   - The topic has batch queues.
//
// With pull, the server itself records which messages are acknowledged. So the client must send its acknowledgement to
// the server from which it received the message.
//
// Lock order: Service.mu and member.mu are never held together. No lock is acquired while puller.mu is held.
//
// RocketMQ has nothing like this package.
package httpconsumer
