// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package findings

import (
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/admin/clusteradmin"
)

// The caller has a name server that is down, and of which the server that judges knows nothing.
func TestFaultOfOneCallerComesToNeedAPerson(t *testing.T) {
	t.Parallel()
	var server Sightings
	for i, step := range []struct {
		at       time.Duration
		host     string
		responds bool
		want     Severity
	}{
		{0, "a", false, Notice},
		{time.Minute, "b", true, ""},
		{restartGrace, "a", false, Warning},
		{restartGrace, "b", false, Notice},
		{3 * time.Minute, "a", true, ""},
		{4 * time.Minute, "a", false, Notice},
		{5*time.Minute + sightingLife, "a", false, Notice},
	} {
		now := night.Add(step.at)
		f := &Facts{
			Nodes:       make([]clusteradmin.NodeInfo, 1),
			NameServers: []clusteradmin.NameServerState{{Addr: "second:9876", Responds: step.responds}},
			Reports:     []Report{{Judges: true}},
		}
		f.Nodes[0].Table = map[string]string{}
		f.Sightings = server.Answer(step.host, Query{View: "view", Sightings: f.unconfirmed()}, now)
		var got Severity
		for _, found := range Of(Status(f, now), ServerDown) {
			got = found.Severity
		}
		if got != step.want {
			t.Errorf("step %d: the severity is %q, want %q", i, got, step.want)
		}
	}
}
