// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package lightlag adds up the progress of each consumer group in its light message queues (LMQs).
//
// A broker can have millions of these queues, so a request must not visit them all. The sorted queue names are divided
// into segments of a few queues, and each segment stores totals for each consumer group, such as the number of unread
// messages. A new message or an offset commit only marks a segment as stale. The next reader computes the stale
// segments again.
//
// Nothing is stored on disk, and nothing is computed before the first read. Lite topics are left to package lite.
// RocketMQ has no corresponding class.
package lightlag
