// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package e2e

import (
	"strings"
	"testing"

	"github.com/goddard-mq/goddard/internal/testcluster/testrun"
)

func TestDoctorBesideTheLastRelease(t *testing.T) {
	t.Parallel()
	s := prepare(t, setup{command: "server"})
	doctor := append([]string{"doctor"}, s.args[2:]...)
	s.args[0] = lastRelease(t)
	s.startReady()
	s.awaitOutput(true, "", "topic", "create", "orders", "--queues", "1")

	out := mustRun(t, "", doctor...)
	for text, want := range map[string]bool{"will stay beyond 14 days": true, "will need --yes": true, "HTTPS": false} {
		if strings.Contains(out, text) != want {
			t.Errorf("doctor says %q: want %t: %s", text, want, out)
		}
	}

	s.restartAs(goddard(t))
	testrun.Eventually(t, "doctor names no steps after the upgrade", func() bool {
		return !strings.Contains(mustRun(t, "", doctor...), "\nupgrade ")
	})
}
