// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package multisend encodes and decodes SEND_MESSAGES, the request that carries several independent sends to one topic.
// RocketMQ has no such request.
//
// # Terms
//
// A merged request is one SEND_MESSAGES request. It differs from a batch: each message has its own queue, system flags,
// born time and result. The broker stores each message as if it had come in its own SEND_MESSAGE_V2 request.
//
// An offer is a broker's signal that it accepts merged requests up to some size. A client gets it in two steps:
//  1. The client sets [FlagAsk] in an ordinary send request.
//  2. The broker adds [FieldOffer] to the response. Java brokers ignore the flag, and add nothing.
//
// A broker can still decline a merged request, or one message in it, with the code [Declined]. A declined message is
// not stored. The client sends it again in an ordinary request.
//
// A series is a merged request whose messages depend on each other: the broker stores them in their order, and declines
// all that follow the first one that it refuses. Commands that copy messages send series, without waiting for an offer.
//
// The header of a merged request names the topic and the broker group in the same fields as an ordinary send. So a
// server can check access rights, or forward the request to the right broker, without decoding the body. The signature
// of a request covers both the header and the body.
package multisend
