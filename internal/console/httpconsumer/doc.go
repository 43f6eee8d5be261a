// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package httpconsumer consumes messages on behalf of programs that receive and acknowledge them over HTTP. See
// docs/develop/http.md.
//
// Normally, an HTTP receive request becomes a POP request to a broker, and the receipt that the program gets
// contains the broker's receipt handle. The brokers then hold all state, so any server can serve any HTTP request
// (pop.go, receipt.go).
//
// POP ignores how the pull consumers of a consumer group have divided the queues among themselves. If a group used
// POP and pull together, it would get the same messages twice. So while a group has pull consumers, this server
// does not use POP, but joins the group as one more pull consumer (pull.go). The server also pulls where POP is not
// available: at Java brokers, at brokers of earlier releases, and for topics with batch queues.
//
// When it pulls, this server itself tracks which messages are acknowledged. So the receipts of pulled messages are
// valid only at this server.
//
// Lock order: Service.mu and member.mu are never held together. No lock is acquired while puller.mu is held.
//
// RocketMQ has no counterpart.
package httpconsumer
