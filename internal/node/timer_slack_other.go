// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build !linux

package node

// TuneTimerSlack does nothing: only Linux has this setting.
func TuneTimerSlack() error { return nil }
