// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package cli

import (
	"runtime"
	"testing"
	"weak"
)

// The commands refer to their context, and in a test the context refers to whole simulated disks.
func TestCommandsAreFreed(t *testing.T) {
	t.Parallel()
	root := weak.Make(Commands())
	for range 5 { // a single collection can keep an object that a dead stack slot still points to
		runtime.GC()
		if root.Value() == nil {
			return
		}
	}
	t.Error("a global variable refers to the commands: see command.CompleteFlags")
}
