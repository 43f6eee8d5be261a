// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package vsync provides the locks of package sync in a form that also works in virtual time, the simulated clock of
// testing/synctest.
//
// A sync.Mutex can make a test hang, because virtual time stands still while any goroutine waits for such a mutex:
//  1. Goroutine A holds the mutex and waits for time to pass, for example on a timer or a simulated disk or network.
//  2. Goroutine B waits for the mutex, which stops the clock. So A never wakes up.
//
// So use a lock from this package in code that waits for a timer, a disk or the network while it holds the lock. The
// exception is a lock in a package-level variable: use package sync for it. [UseVirtualTime] explains why.
//
// A test calls UseVirtualTime to make the locks work in virtual time. Outside tests, Mutex and RWMutex work like the
// locks of package sync. Their only extra cost is to check a boolean.
//
// The package also has [Pointer] and [Map]. They replace atomic.Pointer and sync.Map in structs that many packages can
// reach, where those types make the build slow. [OnUse] explains why.
package vsync
