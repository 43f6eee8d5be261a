// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package testrun

import "time"

// Pause sleeps between two checks of a condition for which a test has waited since began. The pause grows with the wait, so that
// the checks do not take the processor from what they wait for.
func Pause(began time.Time) {
	time.Sleep(min(2*time.Millisecond+time.Since(began)/8, 100*time.Millisecond))
}
