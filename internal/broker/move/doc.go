// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package move lets retention remove old log files that still hold waiting messages: timed, delayed and half messages.
// Such a file must stay as long as one of its messages waits. So the package appends a copy of each waiting message to
// the end of the log, and the old file is then no longer needed.
//
//	retention ──Free──> Mover ──Job──> timer, delay, transaction ──copies──> log
//
// Each copy names the record that it replaces (see Origin). So a broker can tell from the log alone whether the old
// record or its copy is the valid one. The broker has to do so after a crash, when it becomes the master, and after
// a backup was restored. The copies are ordinary records, which a Java broker understands too:
//
//	message   its copy is a                           the old record becomes invalid by
//	timed     timed message                           its removal from the timer index
//	delayed   timed message with the same due time    the progress of its delay level
//	half      half message                            an op message, as at the end of a transaction
//
// The copy of a delayed message is a timed message, because the queue of a delay level is delivered in order. At the
// end of that queue, the copy would wait behind messages that are due later.
package move
