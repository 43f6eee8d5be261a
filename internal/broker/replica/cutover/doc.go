// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package cutover implements the broker's part of a cut-over. A cut-over moves clients from one cluster to its mirror,
// a second cluster that has been copying the first. Package admin/clusteradmin runs the steps of a cut-over.
//
// # Terms
//
//   - The old site is the cluster that the clients leave. The mirror is the cluster that they move to.
//   - A fence keeps the master of the old site from storing any more messages. The fence is stored and replicated like
//     the broker's other tables, so it survives elections and restarts. The log can still grow by some kinds of state
//     records: see statelog.Kind.BehindFence.
//   - The promotion is the step in which the mirror stops copying and begins to accept messages itself. This step
//     removes the fence that the mirror has copied from the old site.
//   - The tail consists of the last messages of the old site that the mirror never got. A tail exists only if an
//     operator forced the promotion before the mirror had copied everything.
//   - A stale request is one that names the offset of a message in the tail. The mirror reuses those queue offsets and
//     physical offsets for its own new messages, so the request could reach the wrong message. See stale.go.
//
// lost_tail.go applies the checks for stale offsets after a crash or a failover, too. relayed.go applies them to Kafka's clients.
//
// RocketMQ has no equivalent of this package.
package cutover
