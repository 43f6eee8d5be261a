// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package virtual

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/goddard-mq/goddard/internal/environ"
	"github.com/goddard-mq/goddard/internal/testcluster/testenv"
	"github.com/goddard-mq/goddard/internal/testcluster/testport"
)

const loopback = "127.0.0.1"

// localhost is the machine on which Test runs a test with its servers.
type localhost struct {
	*Process // of the test itself
	site     *Site
	boot     *environ.Boot
}

// Env returns the environment of the test, see testenv.Of.
func (l *localhost) Env() environ.Env {
	return environ.Env{Network: l.Process, Disk: testenv.Unsynced, Boot: l.boot}
}

// Test runs a test in virtual time, in parallel with others. Package testport gives it a loopback network in memory, so the usual
// helpers start and reach its servers. Files are real. The test cannot have subtests: see Run.
//
//	func TestElection(t *testing.T) { virtual.Test(t, testElection) }
func Test(t *testing.T, test func(*testing.T)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		site := NewSite()
		testport.Use(t, &localhost{site.Process(loopback), site, environ.NewBoot()})
		// Time stops with the last cleanup, and a goroutine that still sleeps would count as a deadlock.
		t.Cleanup(func() { time.Sleep(time.Minute) })
		test(t)
	})
}

// Run runs a subtest with Test. t itself runs in real time.
func Run(t *testing.T, name string, test func(*testing.T)) {
	t.Run(name, func(t *testing.T) { Test(t, test) })
}

// Active reports whether Test runs the test.
func Active(t testing.TB) bool { return testport.NetworkOf(t) != nil }

// AddHostName makes a host name resolve to the loopback address, in a test that Test runs.
func AddHostName(t testing.TB, name string) {
	testport.NetworkOf(t).(*localhost).site.SetName(name, loopback)
}

// Spawn returns the environment of a new process in a test that Test runs. kill takes network and files from the process, like SIGKILL.
// The caller ends its goroutines.
func Spawn(t testing.TB) (env environ.Env, kill func()) {
	host := testport.NetworkOf(t).(*localhost)
	sockets, files := host.site.Process(loopback), newProcessFiles()
	return environ.Env{Network: sockets, Disk: files, Boot: host.boot}, func() {
		sockets.Kill()
		files.kill()
	}
}
