// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package vsync provides the locks of package sync in a form that also works in virtual time, the simulated clock of
// testing/synctest.
//
// A sync.Mutex can make a test hang, because virtual time stands still while any goroutine waits for such a mutex:
//  1. Goroutine A holds the mutex and waits for time to pass, for example on a timer or a simulated disk or network.
//  2. Goroutine B waits for the mutex, which stops the clock. So A never wakes up.
//
// So use a lock from this package in code that waits for a timer, a disk or the network while it holds the lock.
//
// Outside tests, Mutex and RWMutex work like the locks of package sync. Their only extra cost is to check a boolean
// that says whether virtual time is in use.
//
// A test calls UseVirtualTime to make the locks work in virtual time. A goroutine that needs a lock then waits on a
// sync.Cond, because that kind of wait does not stop the virtual clock. Waiting goroutines get the lock in the order of
// their calls.
//
// For a lock in a package-level variable, use package sync. All tests share such a lock, and package testing/synctest
// forbids one test to wake another through a sync.Cond. So a lock from this package could crash the tests:
//  1. Test A holds the lock. A goroutine of test B waits for it, on the lock's sync.Cond.
//  2. Test A unlocks, which wakes that goroutine.
//  3. Package testing/synctest stops the program.
//
// A shared sync.Mutex causes no such crash, because testing/synctest lets one test wake another by unlocking it.
package vsync
