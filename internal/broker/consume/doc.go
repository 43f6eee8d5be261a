// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package consume serves pulls (RocketMQ: PullMessageProcessor), and builds the filters of reads from subscriptions.
//
// It takes typed requests and returns typed results, and knows no transport. The caller has checked the client at the router's gate.
// Codes and remarks are those of package protocol.
//
// A pull is served in attempts. If the first finds no message, the pull is held in longpoll.PendingPulls, which starts the next attempt
// when a message arrives or the time is over. A pull whose SQL92 expression is slow to evaluate goes there without a read.
//
// Not supported: cold-data control, static topics, filter servers.
//
// # Reading
//
// A pull whose first message is in the tail is served inline. Otherwise it reads files and runs on the pull lane (Reader.inMemory).
// Store.Read reads units of the queue, filters by tags code, and copies the records as they are in the log. Messages that lie close
// together on disk are read with one pread (store/read_cold.go). With transferMsgByHeap=false, large records stay in their files
// (store.InPlace) until remoting passes them to sendfile. A read that has waited for the disk pauses while syncs are delayed
// (store/commitlog/priority.go).
//
// A pull that finds no message is held. PendingPulls.Arrived resumes the pulls whose filter matches the tags of the new message. Others are
// resumed after 3 s (DefaultMissDelay), so that the consumer's offset moves on. Pulls with an SQL92 expression are resumed by every
// message: the expression is evaluated by the goroutine that resumes the pull, never by the one that writes the log. If nothing matches,
// the pull is held again. Expensive expressions have a few goroutines of their own.
//
// Hold a pull first, then check whether a message has arrived, then call PendingPulls.Wake. In another order a message can be missed. A
// held Pull belongs to PendingPulls until Resume is called.
//
// # Decisions
//
//   - If only messages arrive that a pull's filter excludes, it is answered after 3 s (longpoll.DefaultMissDelay). Reason: the consumer's
//     offset must move on.
//   - A pull is served inline if its first message is in memory, otherwise on the pull lane (Reader.inMemory). Reason: reads from disk must
//     not delay other requests of the connection.
package consume
