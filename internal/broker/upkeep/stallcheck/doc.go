// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package stallcheck finds the consumer groups that a change of settings would let stop sends or deliveries.
//
// Two defaults prefer waiting to a loss, and each can surprise a cluster that has long run without them:
//   - With holdUnreadMessages, the backlog of a forgotten group can make a full disk refuse sends.
//   - With filterRolloutTimeout, the queues of a group wait while its members have different filters.
//
// The result is a part of the response to protocol.PreviewChange, and tools show it as warnings. No change is refused
// for it, because it loses no message and can be undone. For changes that do lose messages, see package lossguard.
//
// RocketMQ has no counterpart.
package stallcheck
