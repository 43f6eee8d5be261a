// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package vsync has the locks of package sync in a form that also works in virtual time.
//
// Under testing/synctest, time stands still while a goroutine waits for a sync.Mutex. If the holder is in a call to a simulated disk
// that is slow or hangs, it never continues. So the packages that use the disk take their locks from here.
//
// In a server, each lock is that of package sync, plus the test of one flag. After UseVirtualTime, waiters block on a sync.Cond, which
// lets time pass, and get the lock in the order of their calls. A lock in a package variable must be from package sync, because the
// bubbles of several tests share it. For a lock that is held while a peer responds, see sleep.Mutex.
package vsync
