// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package hold says which messages consumer groups still need. See docs/operate/retention.md.
//
// A hold is what one group has not read in one topic. Dead letters that were not resent are a hold too, and so are
// transactions that were given up. A group that broadcasts now has none, and a hold begins after the messages that
// the group's filter has passed over (filtered.go).
//
// A hold is firm if it can cause a refusal. That of an abandoned group is not, and after the group's return only its newer
// messages are (abandoned.go). A hold is undecided while its group looks abandoned, but a new master has no stored fact
// and still waits for heartbeats. It then causes neither a refusal nor a removal.
//
// Only a stored fact makes a message unwanted: a commit, a command, or expiry. A group's mode, its filter and its absence
// are inferred from clients, which may be wrong or only visiting. What they leave out is therefore spare in the terms of
// package diskshare: it causes no refusal, but stays while there is room.
//
// Where messages can move, package retain asks for the wanted ones (wanted.go), and decides which topics are refused.
// Service.Refusal gives the error for such a send.
//
// Elsewhere, a hold keeps the log from its oldest message on. Before retention removes a log file, it asks the Service
// one of two questions (retention.Hold):
//
//   - Needs: may a full disk remove the file? Not if it has an unexpired message of a firm hold. The store then
//     refuses all sends, and names the hold. The setting holdUnreadMessages turns this on.
//   - Wants: should the expired file stay while the disk has space? Yes if it has unread messages, unless the operator
//     has chosen the retention time. The setting unreadReservedTime can limit the age.
//
// The package stores only which groups are abandoned. The master computes the rest from the offsets and members at that
// moment (package readers), so a hold survives whatever the offsets survive. Until the offsets are complete, after a start
// or an election, every file is held.
//
// Other brokers do not judge the offsets. They keep an expired file for as long as their master has it. On a full disk,
// package role makes a replica with controllers follow its master. A mirror or a fixed slave removes files then,
// because it could not go on copying otherwise.
//
// The master also surveys all holds at intervals, for the metrics and the group check (survey.go). No removal depends
// on that survey.
//
// RocketMQ has no counterpart. Its retention ignores consumers.
package hold
