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
// A lite group is a consumer group that reads lite topics. These are lightweight topics inside one ordinary topic,
// their parent. For example, the parent "chats" can have one lite topic for each chat.
//
// This package stores nothing. It computes its answers from the consumer offsets, the stored messages, and package
// pop's record of the messages in flight. It only remembers, in memory, which messages the latest resets have skipped.
package groupview
