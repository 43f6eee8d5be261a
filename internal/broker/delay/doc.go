// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package delay delivers messages with a delay level when they are due.
//
// A level is a fixed delay. A message with a level waits in SCHEDULE_TOPIC_XXXX, in the queue of its level. Messages of one
// level become due in the order in which they were stored, so one offset per level is all the progress there is. It is
// stored in delayOffset.json.
//
// RocketMQ: ScheduleMessageService.
//
// # Delivery
//
// The units have the due time in place of the tags code. delay.Scheduler runs a redelivery.Follower per level. It reads the queue; a
// redelivery.Deliverer appends the messages that are due to their real topic and waits until they are on disk. Only then does the progress
// of the level move on.
//
// Changing messageDelayLevel does not change when waiting messages are due: the time is in their units.
//
// # Decisions
//
//   - A goroutine per delay level that was used delivers up to 256 messages together (broker/delay, broker/redelivery). Reason: they share
//     syncs, and an idle broker has no such goroutine.
package delay
