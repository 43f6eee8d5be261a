// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package grouprate limits the number of messages per second that a consumer group receives from the whole cluster.
// See docs/operate/quotas.md.
//
// The package uses these terms:
//   - The rate is the number of messages per second that a consumer group's quota allows in the whole cluster.
//   - A share is the part of the rate that one master may deliver.
//   - A round is the period after which the masters compute their shares again.
//   - A master's demand is the number of messages that it could have delivered to the consumer group in the last round,
//     if there were no limit.
//
// The masters divide the rate among themselves according to their demand. Each master periodically asks the others for
// their demand. All masters compute their shares by the same rule, so they need no coordinator, and nothing is stored.
//
// If a master does not answer, its share of the rate stays reserved for it. That master may still be delivering
// messages. If the others used its share too, the consumer group would receive more than its rate.
//
// RocketMQ has no cluster-wide rate limit for a consumer group.
package grouprate
