// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package cutover implements the broker's part of a cut-over, which moves clients from one site to its mirror. Package
// admin/clusteradmin has the steps of a cut-over.
//
// # Terms
//
//   - A fence keeps the master of the old site from storing any more messages. Package state stores and replicates the
//     fence like the broker's other tables, so the fence survives elections and restarts.
//   - The promotion is the point in the log at which a mirror began to accept messages itself. The mirror copies all
//     tables of the old site, including the fence. The promotion lifts that copy of the fence, so that the mirror can
//     store messages.
//   - The tail is the part of the old site's log after the point of the promotion. There is a tail after a forced
//     promotion, which does not wait until the mirror has copied everything. The mirror lacks the messages of the
//     tail, and gives their queue offsets and physical offsets to its own new messages.
//   - A stale request comes from a client that still uses an offset from the tail. At the mirror, that offset may
//     belong to a different message. See stale.go.
//
// RocketMQ has no counterpart.
package cutover
