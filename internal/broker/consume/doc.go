// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package consume serves pulls, and turns subscriptions into message filters for reads.
//
// The package takes typed requests and returns typed results, and knows no transport. The caller has already checked
// the client's rights. Response codes and remarks are those of package protocol.
//
// A pull is served in one or more attempts. If the first attempt finds no message, the pull is held: it waits in
// longpoll.PendingPulls, which starts the next attempt when a message arrives or the timeout ends. A pull whose SQL92
// expression is slow to evaluate is passed to longpoll.PendingPulls without a first read, so that it runs on a separate
// goroutine and delays no other pull.
//
// Not supported: cold-data control, static topics, filter servers.
//
// RocketMQ: PullMessageProcessor.
//
// # Reading
//
// If the first message of a pull is in the in-memory tail of the log, the pull is served inline, on the goroutine
// that read the request. Otherwise the pull reads files, and runs on the pull lane, the worker pool for pulls
// (Reader.inMemory).
//
// Store.Read reads the entries of the queue, filters them by the hash code of their tag, and copies the records
// unchanged from the log. It reads messages that lie close together on disk with one pread (store/read_cold.go).
// With transferMsgByHeap=false, large records are not copied (store.InPlace), and package remoting sends them with
// sendfile.
//
// Reads from disk can slow down the syncs of the log, and producers wait for those syncs. So while syncs are slow,
// a reader pauses after each read that had to wait for the disk (store/commitlog/priority.go).
//
// # Held pulls
//
// When a message arrives, PendingPulls.Arrived resumes the held pulls whose filter matches its tag. The other pulls of
// the queue are resumed after 3 s (DefaultMissDelay), so that their consumers' offsets can move past the message. A
// pull that has an SQL92 expression is resumed by every message, because the tag does not show whether the expression
// matches. The goroutine that resumes the pull evaluates the expression, never the goroutine that writes the log. If no
// message matches, the pull is held again. Pulls with expensive expressions run on a few goroutines of their own.
//
// A message may arrive after a read has found nothing, but before the pull is held. Such a message wakes no pull. So
// code that holds a pull must take three steps in this order: hold the pull, check whether a message has arrived, and
// if so call PendingPulls.Wake. A held Pull belongs to PendingPulls until Resume is called.
//
// # Decisions
//
//   - If a pull's filter excludes all messages that arrive, the pull is answered after 3 s (longpoll.DefaultMissDelay).
//     Reason: the consumer's offset advances past these messages only with a response. Until then, they count as lag.
//   - A pull is served inline only if its first message is in memory (Reader.inMemory). Reason: reads from disk must
//     not delay the other requests of the connection.
package consume
