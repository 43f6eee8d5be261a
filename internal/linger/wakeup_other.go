// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build !linux

package linger

import "time"

// wakeup makes a short timer precise on Linux. Here it does nothing.
type wakeup struct{}

func (*wakeup) after(time.Duration) {}

func (*wakeup) close() {}
