// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package groupview answers questions about a consumer group, in the same terms for pull, POP, FIFO and lite
// groups:
//   - Which topics does the group consume?
//   - Which messages are unread, and which are in flight (delivered, but not acknowledged yet)?
//   - What has happened to a particular message?
//   - What would a reset of the group's offsets do?
//
// Admin requests and metrics get their information on a consumer group's topics and progress only from this package.
//
// Lite topics are lightweight topics inside an ordinary topic, their parent topic. A lite group is a consumer group
// that is bound to one parent topic. For this package, a lite group consumes all lite topics of its parent, including
// those without a subscriber. The parent topic's own queues do not count.
//
// This package stores nothing. It computes its answers from the consumer offsets, the stored messages, and package
// pop's record of the messages in flight.
package groupview
