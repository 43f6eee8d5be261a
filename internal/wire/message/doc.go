// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package message encodes and decodes messages as they are stored and sent:
// records, properties, ids, flags, compression and client batches.
//
// A record is a stored message (RocketMQ: MessageExt, as MessageDecoder and
// MessageExtEncoder read and write it). Properties are the names and values of a
// message, encoded as text. An offset id contains the position of a message in a
// broker's log. A unique id is created by the producer.
package message
