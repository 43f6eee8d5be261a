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
// Start reading at the type Scheduler, which describes the order of delivery. The type Progress describes how a slave
// learns which messages the master has delivered.
//
// # Retention and clock
//
// Retention must not remove a log file that holds an undelivered message. Scheduler.FirstUndelivered returns the
// position of the first such message in the commit log.
//
// To check whether a message is due, use Scheduler.Now instead of time.Now. Due times refer to the time on which the
// servers of the cluster agree (package cluster/clock), and the clock of this machine may show a different time.
package timer
