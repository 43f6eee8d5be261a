// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package vfs is the file system interface for all code that must survive crashes.
//
// The interfaces FS and File have only the operations that crash-safe storage needs. The variable OS is the
// implementation that uses the operating system. Package faultfs has an implementation for tests, which simulates power
// cuts, full disks and I/O errors.
//
// Callers may assume the following, and no more:
//
//   - Data is visible to every later read as soon as WriteAt returns nil. The data survives a power cut only after a
//     later Datasync or Sync of the file has returned nil.
//   - After a power cut, a 512-byte sector that was not synced holds either its content at the last sync, or any
//     content that was written to it since then.
//   - The creation, removal or renaming of a file is certain to survive a power cut only after SyncDir of its
//     directory. Without SyncDir, the latest changes to a directory may be lost, but the order is kept. For example, if
//     file A is created before file B, a power cut may lose both files or only B. It never loses only A.
//   - After a failed sync, the data that was written since the last successful sync may be lost, even if a later sync
//     succeeds.
package vfs
