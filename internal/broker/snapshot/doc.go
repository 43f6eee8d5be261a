// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package snapshot is the master's side of a backup. A snapshot has two parts:
//   - a copy of the state files (topics, offsets and so on), which is held in memory
//   - the offsets at which the backup of the commit log begins and ends; the log itself stays on disk
//
// The master does not write the backup. The backup command (package backup) fetches the data in pieces and stores it.
//
// The state files of a snapshot never refer to messages that the snapshot lacks. To ensure this, the master reads the
// state files first. Only then does it take the current end of the log as the end of the snapshot.
//
// Before it returns the snapshot, the master waits until all messages in the snapshot are committed (stored on enough
// replicas). Otherwise the backup could contain messages that the cluster later drops in a failover.
//
// The log of a snapshot may record changes, such as a new topic, that its state files do not contain yet. These changes
// are not lost: a restored broker reads them from the log, and applies them to its state. A slave that has lost its
// master applies the changes in its own log in the same way.
package snapshot
