// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package groupcheck detects consumer groups that are misconfigured or stuck. It finds these faults:
//   - Members of a group have different subscriptions.
//   - Two processes use the same client id.
//   - No member consumes a queue.
//   - A member has stopped committing offsets.
//   - A message blocks an ordered POP consumer.
//
// A Checker periodically checks all groups that have members. It logs a fault once when the fault appears, and once
// when it is resolved. While the fault lasts, it is counted in a metric and returned by the request
// CHECK_CONSUMER_GROUPS.
//
// The checks cover only what the broker can know. Some groups store their progress themselves: broadcasting groups,
// and pull consumers that never commit. The progress of these groups is not checked. A queue without waiting
// messages is never a fault.
//
// RocketMQ has no such check. Its tools only show offsets.
package groupcheck
