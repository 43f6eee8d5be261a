// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package move lets retention remove old log files that still hold waiting messages: timed, delayed and half messages.
// Such a file must stay as long as one of its messages waits. So the package appends a copy of each waiting message to
// the end of the log, and the old file is then no longer needed.
//
// When retention wants to remove a log file, it calls Mover.Free. That method asks the packages "timer", "delay" and
// "transaction" to copy the messages that still wait in the file, by passing each of them a Job. Each package appends
// the copies of its own kind of message to the log.
//
// After a waiting message has been copied, the log contains it twice, but only the copy is valid. The copy names the
// old record that it replaces (see Origin). So a broker can tell from the log alone which record is valid, as it must
// after a crash, a failover, or a restore from a backup.
//
// A timed, delayed or half message is copied to the end of the log as an ordinary record, which a Java broker
// understands too. The kind of record depends on the kind of message:
//
//	message   its copy is a                           the old record becomes invalid by
//	timed     timed message                           its removal from the timer index
//	delayed   timed message with the same due time    the progress of its delay level
//	half      half message                            an op message, as at the end of a transaction
//
// A message with a delay level is copied as a timed message, which names the exact time at which the original was due.
// If the copy kept the delay level, it would be added to the end of the queue of its delay level. That queue is
// delivered in order, so the copy would wait behind messages that are due later, and would be delivered late.
package move
