// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build !linux

package linger

import "time"

// wakeup is a timerfd on Linux. Here it does nothing, so short pauses can take 1 ms.
type wakeup struct{}

func (*wakeup) after(time.Duration) {}

func (*wakeup) close() {}
