// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package move frees old log files that still hold waiting messages: timed, delayed and half messages. It appends a
// copy of each such message to the log, so that retention can remove the old file.
//
//	retention ──Free──> Mover ──Job──> timer, delay, transaction ──copies──> log
//
// Each copy names the record that it replaces (see Origin). So the log alone shows which record is valid: after a
// crash, at a new master, and in a restored backup. To a Java broker, the copies are ordinary records:
//
//	message   its copy is a                           the old record becomes invalid by
//	timed     timed message                           its removal from the timer index
//	delayed   timed message with the same due time    the progress of its delay level
//	half      half message                            an op message, as at the end of a transaction
//
// A delayed message cannot be put back into the queue of its delay level, because it would wait there behind messages
// that are due later.
package move
