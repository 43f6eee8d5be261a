// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package faultfs simulates a disk for tests.
//
// Disk is a vfs.FS in memory that records what was synced. A test can cut its power at any operation and continue with
// what a real disk might hold then: each unsynced 512-byte sector written or not, each unsynced name present or not.
// It also simulates I/O errors, latency, hangs, full disks and a limit of open files.
package faultfs
