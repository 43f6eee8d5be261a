// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package snapshot is the master's side of a backup. A snapshot consists of an in-memory copy of the state files
// (topics, offsets and so on), and the range of the log that belongs to those files. The master does not write the
// backup. The backup command (package backup) fetches the snapshot in parts and stores it.
//
// The state files of a snapshot never refer to messages that the snapshot lacks. To ensure this, the master reads the
// state files first. Only then does it take the current end of the log as the end of the snapshot.
//
// Before it returns the snapshot, the master waits until all messages in the snapshot are committed (stored on enough
// replicas). Otherwise the backup could contain messages that the cluster later drops in a failover.
//
// A snapshot holds both the commit log and state files such as topics.json. The log may record changes, such as a new
// topic, that the state files do not contain yet. These changes are not lost: a restored broker reads them from the log
// and applies them. A slave that has lost its master recovers in the same way.
package snapshot
