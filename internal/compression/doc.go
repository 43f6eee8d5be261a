// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package compression is the codec with which servers compress blocks of data. Each block becomes one Zstandard frame
// that states its size and has a checksum of its content. The caller records which blocks are compressed.
//
// The process has a few coders, whose number and memory are fixed. A call waits while all of them are in use.
//
// Another version of the encoder may produce other bytes from the same content. So never compare frames to learn whether
// their contents are equal.
//
// A [Packer] and an [Unpacker] are the two ends of a stream, which remembers earlier content. They belong to one
// connection, whose owner counts their memory.
//
// [Side] decides whether two servers compress their traffic, and a [Gauge] pauses that while it saves little.
//
// The bodies that clients compress have RocketMQ's formats, and belong to package message.
package compression
