// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package multisend encodes and decodes SEND_MESSAGES, the request that carries several independent sends to one topic.
// RocketMQ has no such request.
//
// # Terms
//
//   - A merged request is one SEND_MESSAGES. Unlike the messages of a batch, each of its messages has its own queue,
//     system flags, born time and result. For each message, the broker stores the same record as for a SEND_MESSAGE_V2.
//   - An offer tells a client that a broker accepts merged requests. To ask for an offer, the client sets [FlagAsk] in
//     an ordinary send request. The broker makes the offer by adding [FieldOffer] to the response. Java brokers and
//     Goddard 1.0 ignore the flag, so they make no offer.
//   - To decline means to answer with the code [Declined], for the whole request or for one message. The broker has
//     then stored nothing for these messages, and the client sends each of them in a request of its own.
//
// The header of a merged request names the topic and the broker group in the same fields as an ordinary send. So a
// server can check access rights, or forward the request to the right broker, without decoding the body. The signature
// of a request covers both the header and the body.
package multisend
