// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package vfs is the file system interface of all code that must survive crashes.
//
// FS and File have only the operations that such code needs. OS is the operating system's implementation;
// package faultfs has one that simulates power cuts, full disks and I/O errors in tests.
//
// Callers may assume the following, and no more:
//
//   - Data is visible to every later read as soon as WriteAt returns nil. It survives a power cut only after a later
//     Datasync or Sync of the file returned nil.
//   - After a power cut, each 512-byte sector that was not synced holds any of the versions written to it since the
//     last sync, or the one before.
//   - Names (create, remove, rename) survive a power cut after SyncDir of their directory. Before that, any prefix of
//     the changes to a directory does.
//   - After a failed sync, the data written since the last successful sync may be lost, even if a later sync succeeds.
package vfs
