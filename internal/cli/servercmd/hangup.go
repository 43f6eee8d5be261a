// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package servercmd

import (
	"os"
	"os/signal"
	"syscall"
)

// surviveTerminal prevents that a server ends together with its terminal or the reader of its output. It calls reload on
// SIGHUP, and drops output that cannot be written. stop restores the default behaviour.
func surviveTerminal(reload func()) (stop func()) {
	signal.Ignore(syscall.SIGPIPE)
	hangups := make(chan os.Signal, 1)
	signal.Notify(hangups, syscall.SIGHUP)
	done := make(chan struct{})
	go func() {
		for {
			select {
			case <-hangups:
				reload()
			case <-done:
				return
			}
		}
	}()
	return func() {
		signal.Stop(hangups)
		signal.Reset(syscall.SIGPIPE)
		close(done)
	}
}
