// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package groupadmin

import (
	"fmt"
	"strings"
	"testing"

	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

func TestCompareRosters(t *testing.T) {
	t.Parallel()
	roster := func(topic, settled, passing string, complete bool) protocol.GroupCheck {
		return protocol.GroupCheck{Rosters: []protocol.GroupRoster{
			{Group: "G", Topics: []string{topic}, Settled: strings.Fields(settled), Passing: strings.Fields(passing), Complete: complete},
		}}
	}
	backlog := protocol.GroupCheck{Unattended: []protocol.GroupFault{{Kind: protocol.UnattendedBacklog, Group: "G", Topic: "T"}}}
	// The other broker has the settled members x and y, and z has just joined there.
	for situation, row := range map[string]struct {
		here protocol.GroupCheck
		want string
	}{
		"the same members":          {roster("T", "x y", "", true), ""},
		"a member is missing":       {roster("T", "x", "", true), "[y]"},
		"it has just left":          {roster("T", "x", "y", true), ""},
		"a new master":              {roster("T", "", "x", false), ""},
		"another topic":             {roster("U", "x", "", true), ""},
		"the members of a zone":     {roster("T", "w", "", true), ""},
		"a backlog without members": {backlog, "[x y]"},
		"an earlier release":        {protocol.GroupCheck{}, ""},
	} {
		there := roster("T", "x y", "z", true)
		compareRosters(map[string]*protocol.GroupCheck{"here": &row.here, "there": &there})
		got := ""
		for _, f := range row.here.Faults {
			got += fmt.Sprint(f.Clients)
		}
		if got != row.want || len(there.Faults) > 0 || there.Rosters != nil {
			t.Errorf("%s: the missing members are %q, want %q; the other broker has %+v", situation, got, row.want, there)
		}
	}
}
