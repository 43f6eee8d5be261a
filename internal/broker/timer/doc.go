// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package timer delivers timed messages at the time that their sender has requested (properties TIMER_DELIVER_MS,
// TIMER_DELAY_SEC and TIMER_DELAY_MS).
//
// A timed message waits in the topic rmq_sys_wheel_timer. The Scheduler reads the queue of that topic, and adds each
// message to the Index. The Index divides time into slots of one second (the setting timerPrecisionMs), and keeps each
// message in the slot in which it is due. The Scheduler loads a slot shortly before the slot begins, and delivers its
// messages with millisecond precision. A message that is due much later is "rolled" instead, which means that it is
// appended to the queue again. The drawing shows the places through which a message passes:
//
//	queue of rmq_sys_wheel_timer ──> Index ──> slot in memory ──> topic of the message
//	           ^                                     │
//	           └──────── rolled: due much later ─────┘
//
// A message that is due in more than two days is "rolled": every two days, it is appended to the log again. Retention
// can then remove the old log file that held the message. The setting timerRollWindowSlot changes this interval.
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
//   - The clock can be set back. A new message may then be due before the last delivered message, and would be mistaken
//     for a delivered message. So such messages wait in a separate queue.
//   - Reading or storing a due message can fail. The message is then added to a later slot, to be tried again.
//
// A waiting message can have an earlier due time than messages that are already delivered. For example, a message that
// is due at 10:00:00 may reach the Index after the Scheduler has delivered everything up to 10:00:05. So the Index
// keeps track of late messages: those that arrived after their due time, and those whose delivery has failed and will
// be tried again.
//
// Slaves and the code that removes old log files (retention) need to know which messages are delivered. So the
// Scheduler reports a time, and guarantees that all messages due before this time are delivered. If an overdue message
// is still waiting, the reported time stays before the due time of that message. Otherwise the message would look
// delivered: a new master could skip it, and retention could remove it.
//
// To check whether a message is due, use Scheduler.Now instead of time.Now. Due times refer to the time on which the
// servers of the cluster agree (package cluster/clock), and the clock of this machine may show a different time.
package timer
