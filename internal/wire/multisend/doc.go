// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package multisend encodes and decodes SEND_MESSAGES, the request that carries several independent sends to one topic.
// RocketMQ has no such request.
//
// # Terms
//
//   - A merged request is one SEND_MESSAGES. Unlike the messages of a batch, each of its messages has its own queue,
//     system flags, born time and result. For each message, the broker stores the same record as for a SEND_MESSAGE_V2.
//   - An offer tells a client that a broker accepts merged requests. The client sets [FlagAsk] in a single send, and
//     the broker adds [FieldOffer] to the response. Java brokers and Goddard 1.0 ignore the flag, so they make no
//     offer.
//   - To decline means to answer with the code [Declined], for the whole request or for one message. The broker has
//     then stored nothing for these messages, and the client sends each of them in a request of its own.
//
// The header names the topic and the broker group in the usual fields. So access control and listeners need not decode
// the body. The signature of a request covers both the header and the body.
package multisend
