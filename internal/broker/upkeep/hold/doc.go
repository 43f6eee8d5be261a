// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package hold keeps the messages in the log that consumer groups still need. See docs/operate/retention.md.
//
// A hold is the part of the log from a group's oldest unread message in a topic on. Dead letters that were not resent
// are a hold too. Before retention removes a log file, it asks the Service one of two questions (retention.Hold):
//
//   - Needs: may a full disk remove the file? Not if it has an unread message that has not expired. The store then
//     refuses sends, and names the hold. The setting holdUnreadMessages turns this on.
//   - Wants: should the expired file stay while the disk has space? Yes if it is part of a hold, unless the operator
//     has chosen the retention time. The setting unreadReservedTime limits the age.
//
// The package stores nothing. The master computes each answer from the offsets at that moment (readers.List.Unread), so
// a hold survives whatever the offsets survive. Until the offsets are complete, after a start or an election, every
// file is held.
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
