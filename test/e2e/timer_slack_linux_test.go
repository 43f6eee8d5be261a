// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package e2e

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"testing"
)

// All threads of a broker have the higher timer slack, also those that the Go runtime started first.
func TestTimerSlack(t *testing.T) {
	t.Parallel()
	if own, _ := os.ReadFile("/proc/self/timerslack_ns"); string(own) != "50000\n" {
		t.Skip("needs the default timer slack of Linux")
	}
	s := start(t, setup{})
	threads, err := os.ReadDir(fmt.Sprintf("/proc/%d/task", s.cmd.Process.Pid))
	if err != nil {
		t.Fatal(err)
	}
	for _, thread := range threads {
		got, err := os.ReadFile("/proc/" + thread.Name() + "/timerslack_ns")
		if errors.Is(err, fs.ErrPermission) {
			t.Skip("needs CAP_SYS_NICE to read the timer slack of another process")
		}
		if string(got) != "500000\n" {
			t.Errorf("thread %s has a timer slack of %q ns: %v", thread.Name(), got, err)
		}
	}
}
