// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package timer delivers timed messages at the time that their sender has requested (properties TIMER_DELIVER_MS,
// TIMER_DELAY_SEC and TIMER_DELAY_MS).
//
// A timed message waits in the topic rmq_sys_wheel_timer. The Scheduler reads the queue of that topic, and adds each
// message to the Index. The Index divides time into slots of one second (timerPrecisionMs), and keeps each message in
// the slot in which it is due. The Scheduler loads a slot shortly before the slot begins, and delivers its messages
// with millisecond precision.
//
//	queue of rmq_sys_wheel_timer ──> Index ──> slot in memory ──> topic of the message
//	           ^                                     │
//	           └──────── rolled: due much later ─────┘
//
// A message that is due in more than two days (timerRollWindowSlot) is "rolled": every two days, it is appended to
// the log again. Retention can then remove the old log file that held the message.
//
// The corresponding classes of RocketMQ are TimerMessageStore, TimerLog, TimerWheel and TimerCheckpoint.
//
// # Progress
//
// Messages are delivered in the order of slot, due time and position in the index. The progress is the position of the
// last delivered message in that order. These cases need special handling:
//
//   - Scheduler.Cancel stores a cancellation in the same slot as the message that it cancels. When a slot is loaded,
//     its cancellations are read first, so that the cancelled messages are left out.
//   - If the clock is set back, a new message can be due earlier than the last delivered message. In the normal order,
//     it would then look delivered already. So such messages wait in a separate queue.
//   - A message that cannot be read or stored when it is due is added to a later slot.
//
// Normally, a message has been delivered if its due time is before the progress. That is not true for a message
// that was moved to a later slot, or that arrived after its due time. Index.late tracks these late messages. While
// one of them is undelivered, the Scheduler reports to slaves and to retention a progress that lies before that
// message. Otherwise a new master could skip the message, or retention could remove it.
//
// Due times refer to Deps.Clock, which an operator can change. Code that compares with a due time must use
// Scheduler.Now.
package timer
