// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build !linux

package environ

import "time"

var started = time.Now()

// sinceBoot returns the time since the start of the process.
func sinceBoot() time.Duration { return time.Since(started) }
