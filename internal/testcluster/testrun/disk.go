// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package testrun

import (
	"os"

	"github.com/goddard-mq/goddard/internal/disk/vfs"
)

// diskPercent is below each level at which a broker can be told to warn, to remove messages or to refuse them.
const diskPercent = "5"

// Entries for the environment of a child process.
const (
	// FixedDiskLevel is for a process that does not inherit the environment of the test.
	FixedDiskLevel = vfs.LevelVariable + "=" + diskPercent
	// RealDiskLevel is for a process on a file system that the test has mounted.
	RealDiskLevel = vfs.LevelVariable + "="
)

// This is not left to TestMain, which the users of package clienttest need not have.
func init() {
	if err := os.Setenv(vfs.LevelVariable, diskPercent); err != nil {
		panic(err) // name and value are constant
	}
}
