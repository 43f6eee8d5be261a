// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package cutover implements the broker's part of a cut-over, which moves clients from one site to its mirror. Package
// admin/clusteradmin has the steps of a cut-over.
//
// # Terms
//
//   - A fence keeps the master of the old site from storing any more messages. Package state stores and replicates the
//     fence like the broker's other tables, so the fence survives elections and restarts.
//   - The promotion is the point in the log at which a mirror began to accept messages itself. It lifts the fence that
//     the mirror has copied from the old site.
//   - The tail is the part of the old site's log after the point of the promotion. After a forced promotion, the mirror
//     lacks the tail, and its new messages get the same queue offsets and physical offsets as the messages of the tail.
//   - A stale request comes from a client that still uses an offset from the tail. See stale.go.
//
// RocketMQ has no counterpart.
package cutover
