// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package faultfs simulates a disk for tests.
//
// Disk is a vfs.FS in memory that records what was synced. A test can cut the power of the Disk at any operation, and
// continue with what a real disk might hold after that. Each 512-byte sector that was not synced may or may not be
// written, and each file name that was not synced may or may not exist.
//
// Disk also simulates I/O errors, latency, hangs, a full disk and a limit on open files.
package faultfs
