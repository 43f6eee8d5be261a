// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package permit decides what a reader may get. A reader is the sender of a pull, a pop or a notification request.
//
// Each attempt to serve such a request calls Rules.Decide once, and reads through the Grant that it returns. The rules
// apply in this order, and the first one that holds the reader back gives the Verdict:
//  1. An operator has paused the member.
//  2. The reader must continue at another offset, for example after a reset.
//  3. The consumer group has used up its rate (package grouprate).
//  4. The consumer lanes of the group are changing (package split).
//
// A rule about the reader as a whole belongs in Rules.Decide. A rule about single messages belongs in Grant.Read, which
// passes over those that belong to another lane or to the base, and ends before one that only another member of the
// group wants (package rollout). It also holds back the new queues of an ordered topic (package growth).
//
// The list of paused members is an attribute of the consumer group. handler/admin/pause.go changes it, and
// table/group/pause.go leaves these members out of the group's active ones. Their pulls and pops wait, and get no
// messages.
//
// The callers have already checked that the topic and the group exist and may be read. They also decide how a reader
// that is held back waits, and how it is answered.
//
// RocketMQ has no counterpart.
package permit
