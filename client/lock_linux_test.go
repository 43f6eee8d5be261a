// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package client

import (
	"path/filepath"
	"syscall"
	"testing"
)

// A child process has a copy of each file descriptor between fork and exec.
func TestLockEndsThoughItsDescriptorWasCopied(t *testing.T) {
	t.Parallel()
	name := filepath.Join(t.TempDir(), "lock")
	for range 2 {
		lock, err := lockFile(name)
		if err != nil {
			t.Fatal(err)
		}
		copied, err := syscall.Dup(int(lock.(fileLock).file.Fd()))
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = syscall.Close(copied) })
		if err := lock.Close(); err != nil {
			t.Fatal(err)
		}
	}
}
