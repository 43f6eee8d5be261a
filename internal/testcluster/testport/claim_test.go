// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package testport

import (
	"net"
	"os/exec"
	"sync"
	"testing"
)

func TestClaimedPortsAreFreeWhileProcessesStart(t *testing.T) {
	t.Parallel()
	// Before its first process, Go on Linux tries a fork that ignores syscall.ForkLock. On macOS it does not.
	_ = exec.Command("true").Run()
	var starters sync.WaitGroup
	t.Cleanup(starters.Wait)
	for range 2 {
		starters.Go(func() {
			for t.Context().Err() == nil {
				_ = exec.Command("true").Run()
			}
		})
	}
	for range 200 {
		port := Claim(t, 0, 1)
		_ = ListenAt(t, Addr(port)).Close()
		_ = ListenAt(t, Addr(port+1)).Close()
	}
}

func TestPortsInUseAreNotClaimed(t *testing.T) {
	t.Parallel()
	l := Listen(t)
	defer l.Close()
	if claim(t, l.Addr().(*net.TCPAddr).Port, []int{0}) {
		t.Error("the port of a listener was claimed")
	}
	port := Claim(t, 1)
	if claim(t, port+2, []int{0, -1}) {
		t.Error("a port was claimed twice")
	}
}

func TestAllPortsOfBrokersAreClaimed(t *testing.T) {
	t.Parallel()
	port := ClaimBrokers(t, 2)
	for _, distance := range []int{-2, 0, 1, 8, 10, 11} {
		if claim(t, port, []int{distance}) {
			t.Errorf("another test can get the main port %+d", distance)
		}
	}
}
