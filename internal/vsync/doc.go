// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package vsync provides the locks of package sync in a form that also works in virtual time, the simulated clock of
// testing/synctest.
//
// Virtual time stands still while a goroutine waits for a sync.Mutex. If the holder of that mutex waits for a timer, a
// simulated disk or a simulated network, the test hangs: the holder needs time to pass, and the waiting goroutine
// prevents that. Code that holds a lock during such a wait therefore uses a lock from this package.
//
// Outside tests, each lock works like the lock of package sync, and only checks one additional flag. After a test has
// called UseVirtualTime, waiting goroutines block on a sync.Cond instead, which lets virtual time pass. They then get
// the lock in the order of their calls.
//
// A lock in a package-level variable must come from package sync, not from this package. Several tests share such a
// lock, and each test has its own virtual time (its own synctest bubble). The locks of this package wake waiting
// goroutines through a sync.Cond, and that is not allowed between different bubbles.
package vsync
