// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package grouprate limits the number of messages per second that a consumer group receives from the whole cluster.
// See docs/operate/quotas.md.
//
// The package uses these terms:
//   - The rate is the limit of a consumer group, which comes from the group's quota.
//   - The demand is the number of messages that the consumer group could have received from one broker in the last
//     round (see below).
//   - A share is the part of the rate that one broker group may deliver.
//
// The brokers work in rounds. In each round, a broker asks the masters of the other broker groups for their demand. All
// masters compute the shares by the same rule, so they need no coordinator, and nothing is stored. If a master does not
// answer, the others do not take over its share. That master may still be delivering messages, and the total would then
// exceed the rate.
//
// RocketMQ has no counterpart.
package grouprate
