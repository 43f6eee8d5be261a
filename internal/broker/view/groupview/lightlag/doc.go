// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package lightlag adds up the progress of each consumer group in its light message queues (LMQs).
//
// The totals are cached, because a broker can have millions of light message queues, too many to visit for each query.
// The sorted queue names are divided into segments of a few queues. Each segment stores totals for each consumer group,
// such as the number of unread messages. A new message or an offset commit only marks a segment as stale. The totals of
// stale segments are computed again when they are next requested.
//
// The package stores nothing on disk, and computes nothing until a caller first asks for a group's progress. It does
// not cover the queues of lite topics, which package lite handles. RocketMQ has no corresponding class.
package lightlag
