// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package timer delivers messages at the time that their sender requested (TIMER_DELIVER_MS, TIMER_DELAY_SEC, TIMER_DELAY_MS).
//
// A timed message waits in the topic rmq_sys_wheel_timer. The Scheduler reads the queue of that topic and adds each message to the
// Index, in the slot in which it is due. A slot is a second long (timerPrecisionMs). The scheduler loads each slot shortly before it
// begins, and delivers its messages to the millisecond.
//
//	queue of rmq_sys_wheel_timer ──> Index ──> slot in memory ──> topic of the message
//	           ^                                     │
//	           └──────── rolled: due much later ─────┘
//
// A message that is due later than in two days (timerRollWindowSlot) is rolled: it is stored again every two days, so that old files of
// the commit log can be removed.
//
// RocketMQ: TimerMessageStore, TimerLog, TimerWheel, TimerCheckpoint.
//
// # Progress
//
// The progress is the last delivered message in the order of slot, due time and position in the index. Scheduler.Cancel stores a message
// that cancels another one, in the same slot; these are read first when a slot is loaded. If the clock is set back, messages can be due
// before the progress: they wait in a queue of their own. A message that cannot be read or stored is added to a later slot. For such
// messages, and those that arrive late, the due time does not say whether they are delivered: Index.late keeps the progress for slaves, and
// retention, in front of them.
//
// Timed messages are due by Deps.Clock, which people can change. Use Scheduler.Now.
package timer
