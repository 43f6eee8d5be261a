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
// A message that is due in more than two days is "rolled". The Index puts it into a slot at most two days ahead. When
// that slot begins, the Scheduler appends the message to rmq_sys_wheel_timer again. Retention can then remove the log
// file with the old copy. This repeats until the due time is less than two days away. The setting timerRollWindowSlot
// changes the two days.
//
// The corresponding classes of RocketMQ are TimerMessageStore, TimerLog, TimerWheel and TimerCheckpoint.
//
// # Progress
//
// Messages are grouped by due time into slots, normally of one second, and are delivered slot by slot. Within a slot,
// they are sorted by due time, and then by their position in the Index. The Scheduler records its progress by
// remembering the last message that it has delivered in this order. These cases need special handling:
//
//   - A message can be cancelled. Scheduler.Cancel stores the cancellation in the slot of that message. The Scheduler
//     reads the cancellations of a slot first, and then skips the cancelled messages.
//   - The clock can be set back, for example from 10:05 to 10:00. The recorded progress still says that all messages up
//     to 10:05 are delivered, so the Scheduler would skip a new message for 10:02. It therefore keeps such a message in
//     a separate list in memory until the message is due.
//   - Reading or storing a due message can fail. The message is then added to a later slot, to be tried again.
//
// A late message is an undelivered message whose due time the Scheduler has already passed. Suppose that the Scheduler
// has reached 10:00:05. A message that was due at 10:00:00 is late in two cases:
//   - The message reaches the Index only now.
//   - Its delivery has failed, and will be tried again.
//
// The progress "10:00:05" alone would wrongly say that this message is delivered, so the message could be lost. The
// Index therefore records which slots hold late messages, and where these messages begin in the commit log. The result
// of Scheduler.Progress covers only the log before the first late message.
//
// Slaves and the code that removes old log files (retention) need to know which messages are delivered. So the
// Scheduler reports a time, and guarantees that all messages due before this time are delivered. If an overdue message
// is still waiting, the reported time stays before the due time of that message. Otherwise the message would look
// delivered: a new master could skip it, and retention could remove it.
//
// To check whether a message is due, use Scheduler.Now instead of time.Now. Due times refer to the time on which the
// servers of the cluster agree (package cluster/clock), and the clock of this machine may show a different time.
package timer
