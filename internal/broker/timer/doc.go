// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package timer delivers timed messages at the time that their sender has requested (properties TIMER_DELIVER_MS,
// TIMER_DELAY_SEC and TIMER_DELAY_MS).
//
// A timed message passes through these steps:
//  1. The broker stores the message in the topic rmq_sys_wheel_timer.
//  2. The Scheduler reads the queue of that topic, and adds the message to the Index. The Index groups messages by due
//     time into slots of one second (the setting timerPrecisionMs).
//  3. The Scheduler loads each slot into memory shortly before the slot begins.
//  4. The Scheduler delivers the message with millisecond precision.
//
// The drawing shows the same path:
//
//	queue of rmq_sys_wheel_timer ──> Index ──> slot in memory ──> topic of the message
//	           ^                                     │
//	           └──────── rolled: due much later ─────┘
//
// A message with a long delay would keep retention from removing its log file. So it is "rolled", which means copied to
// the end of the log, every two days (the setting timerRollWindowSlot). For example, a message is due in five days. The
// Index puts it into a slot two days ahead. When that slot begins, the Scheduler appends the message to
// rmq_sys_wheel_timer again. It does so again after four days, and delivers the message after five.
//
// The corresponding classes of RocketMQ are TimerMessageStore, TimerLog, TimerWheel and TimerCheckpoint.
//
// # Order of delivery
//
// The Scheduler delivers slot by slot. Within a slot, it sorts the messages by due time, and then by their position in
// the Index. It remembers the last message that it has delivered, and continues after that message. These cases need
// special handling:
//
//   - A message can be cancelled. Scheduler.Cancel stores the cancellation in the slot of that message. The Scheduler
//     reads the cancellations of a slot first, and then skips the cancelled messages.
//   - The clock can be set back, for example from 10:05 to 10:00. The Scheduler has already passed 10:02, so it would
//     skip a new message for that time. It therefore keeps such a message in a separate list in memory until the
//     message is due.
//   - Reading or storing a due message can fail. The message is then added to a later slot, to be tried again.
//
// # Progress for slaves
//
// A slave has no Index, but it must know which messages are delivered when it becomes the master. So the master
// describes its progress with a time and a position in the commit log (Scheduler.Progress). Together they mean: every
// message that was due before this time, and was stored before this position, has been delivered.
//
// The time alone would not be enough. Suppose that the Scheduler has reached 10:00:05. A message that was due at
// 10:00:00 may still be undelivered, because it reaches the Index only now, or because its delivery has failed. Such a
// message is called late. The returned position stays before the first late message, so that a new master does not skip
// it.
//
// # Retention and clock
//
// Retention must not remove a log file that holds an undelivered message. Scheduler.FirstUndelivered returns the
// position of the first such message in the commit log.
//
// To check whether a message is due, use Scheduler.Now instead of time.Now. Due times refer to the time on which the
// servers of the cluster agree (package cluster/clock), and the clock of this machine may show a different time.
package timer
