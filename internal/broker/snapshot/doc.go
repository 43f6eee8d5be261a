// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package snapshot is the master's side of a backup. A snapshot consists of an in-memory copy of the state files
// (topics, offsets and so on), and the range of the log that belongs to those files. The backup command reads both in
// parts, and writes them to the archive itself: see package backup.
//
// The master reads the state files first. The end of the log at that moment becomes the end of the snapshot. The
// master returns the snapshot only when the log is committed up to that end. So the state files never refer to
// messages that the snapshot lacks.
//
// The opposite can happen: the log of the snapshot may record changes that the state files do not contain yet. A
// slave that has lost its master is in the same condition, so a restored store recovers in the same way as such a
// slave.
package snapshot
