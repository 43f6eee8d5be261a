// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package search serves SEARCH_MESSAGES (900205), which scans a queue for the messages that meet given conditions.
// RocketMQ has no such request.
//
// A search consists of a series of requests, called steps. The broker limits how long a step runs, how many bytes it
// reads and how many bytes it returns. The response names the queue offset for the next step.
//
// The broker keeps no state between steps. So a client cancels a search by sending no further step. After a failover,
// it can continue at another replica.
//
// The queues of a topic are interleaved in the log, so reading them one by one would read the log many times. A step
// therefore also searches ahead in the queues that come next, in the order of the log (ahead.go). It stops in each of
// them at the first match or gap, so the client still gets the matches queue by queue.
//
// A gap is a range of offsets that cannot be searched, for example because their messages are damaged or have been
// removed. A step stops at the first gap and reports it, so that the client knows exactly which offsets were searched.
// The client is in package admin/messagesearch.
package search
