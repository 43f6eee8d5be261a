// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package producers remembers which messages of sequenced batches (package wire/sequence) each queue has stored. So a
// master can tell a batch that is sent again from a new one.
//
// The table is derived from the log. Every broker adds each sequenced message when it becomes readable, so the table of
// a new master matches its log, even if that log ends inside a batch. The file and the copy for slaves keep what the
// table knows about messages that have left the log. A start adds the messages that the file lacks.
//
// The file is saved by its changes, in a journal, once the upgrade to data format 11 is finished (file.go). The table is
// no statemap.Map, because each sequenced message changes an entry in place, and it has no state records.
//
// The table describes only readable messages. So a master judges a batch only when all earlier batches of its producer
// for that queue are readable, or have failed (send.go).
//
// Table.mu is taken while the log holds its locks, so no method of the store that locks may be called with it.
package producers
