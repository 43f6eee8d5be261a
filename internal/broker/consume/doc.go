// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package consume serves pulls, and turns subscriptions into message filters for reads.
//
// The package does not decode requests or write to connections. Its caller does that, and has already checked the
// client's rights. The results carry the response codes and remarks of package protocol.
//
// A pull is served in one or more attempts. If the first attempt finds no message, the pull is held: it waits in
// longpoll.PendingPulls. The next attempt starts when a message arrives or the timeout ends.
//
// A pull with an expensive SQL92 expression is handed to PendingPulls even before its first read. PendingPulls runs it
// on a separate pool of goroutines, so that it does not delay other pulls.
//
// These features of RocketMQ are not supported: flow control for reads of old messages ("cold data"), static topics,
// and filter servers.
//
// The corresponding class of RocketMQ is PullMessageProcessor.
//
// # Reading
//
// If the first requested message is still in memory, the pull is served inline: on the goroutine that read the request.
// Otherwise the pull has to read from disk, and runs on the pull lane, a pool of worker goroutines. Reader.inMemory
// makes this choice.
//
// Store.Read reads the entries of the consume queue, and skips those whose tag hash does not match the filter. For the
// other entries, it copies the records unchanged from the log. If records lie close together on disk,
// store/read_cold.go reads them with one system call.
//
// With transferMsgByHeap=false, large records are not copied into memory. They are sent straight from the log file to
// the socket with sendfile. A store.InPlace records which parts of the files to send.
//
// Reads from disk can slow down the syncs of the log, and producers wait for those syncs. So while syncs are slow,
// store/commitlog/priority.go makes a reader pause after each read that had to wait for the disk.
//
// # Held pulls
//
// When a message arrives, PendingPulls.Arrived resumes the held pulls whose tag filter matches it. The other pulls of
// the queue are resumed after 3 s (DefaultMissDelay), so that their consumers can move their offsets past the message.
//
// PendingPulls.Arrived does not evaluate SQL92 expressions, because it runs on the goroutine that writes the log, and
// sees only the message's tag. Instead, it resumes all held pulls of the queue that have such an expression. Each pull
// then evaluates its own expression, and is held again if no message matches.
//
// A message can arrive after a pull has found nothing, but before the pull is held. PendingPulls.Arrived then misses
// that pull. So Reader.addPending checks the queue again once the pull is held, and calls PendingPulls.Wake if there is
// a new message.
//
// After passing a longpoll.Pull to PendingPulls.Hold, do not read or change it until its Resume method is called.
// Another goroutine may resume the pull at any moment.
//
// # Decisions
//
//   - A held pull is answered after 3 s if messages arrive but its filter rejects all of them
//     (longpoll.DefaultMissDelay). Reason: the consumer needs a response to move its offset past these messages. Until
//     then, they count as lag.
//   - A pull runs on the goroutine that reads the connection only if its first message is in memory (Reader.inMemory).
//     Reason: a read from disk would delay the other requests of the connection.
package consume
