// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package offset stores the progress of consumer groups. For each group and queue, it keeps three offsets:
//
//   - The committed offset is the position of the next message that the group has to process.
//   - The pulled offset says how far the members of the group have read.
//   - A pending reset is an offset that an administrator has set, and that the consumer has not received yet.
//
// Until its first commit, a group has a start position in place of the committed offset (start.go).
//
// The package corresponds to RocketMQ's classes ConsumerOffsetManager and BroadcastOffsetManager. Like RocketMQ, it
// saves the committed offsets in config/consumerOffset.json.
package offset
