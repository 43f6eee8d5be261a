// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package move writes waiting messages again at the end of the log, so that retention can remove their log file.
//
//	retention ──Free──> Mover ──Job──> timer, delay, transaction ──copies──> log
//
// Each copy names the record that it replaces: see Origin. So the log alone says which record counts, after a crash, at a new master and in
// a restored backup. To a Java broker the copies are ordinary records:
//
//	message   copy                                    the old record is retired by
//	timed     timed message                           its removal from the timer index
//	delayed   timed message with the same due time    the progress of its level
//	half      half message                            an op message
//
// A delayed message cannot return to the queue of its level, because it would wait there behind messages that are due later.
package move
