// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package diskshare decides how backlogs share a disk: which messages are given up, and which topics get no new ones.
// See "When the disk fills up" in docs/operate/retention.md.
//
// A backlog is the wanted messages of one topic at one broker, in the log and in segments. It has up to three parts,
// from the oldest to the newest:
//
//   - The spare part is what nobody seems to want. No stored fact proves that, so it stays until the room is needed.
//   - The optional part is wanted, but must not stop producers. It goes if giving up the spare parts is not enough.
//   - The firm part must not be removed, and so can cause a refusal. Only a size limit removes it.
//
// Spare messages that have expired are stale. They take no share, and go before any unexpired message. A queue is undecided
// while its master does not know which part a backlog belongs to. Only its firm part counts then, and the rest stays.
//
// The decision is a function of plain values. A master describes its queues in a Plan, and posts their sizes to the Ledger
// that the brokers of its process share. Judge returns a Verdict for the whole disk, which the master applies to its
// Plan. The package stores nothing.
package diskshare
