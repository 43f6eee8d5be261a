// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build !linux

package linger

import "time"

type timer struct{}

func (timer) sleepUntil(end time.Time) { time.Sleep(time.Until(end)) }
func (timer) close()                   {}
