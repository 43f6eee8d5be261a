// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package groupcmd

import (
	"bytes"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Members are connected to all brokers, so each broker reports their group.
func TestGroupsOfSeveralBrokersAreCountedOnce(t *testing.T) {
	t.Parallel()
	var out bytes.Buffer
	cmd := &cobra.Command{}
	cmd.SetOut(&out)
	err := printCheck(cmd, "", "", map[string]*protocol.GroupCheck{
		"broker-a": {CheckedAt: 1, Groups: []string{"billing", "orders"}},
		"broker-b": {CheckedAt: 1, Groups: []string{"billing", "stock"}},
	}, groupDelays{})
	if want := "no faults in consumer groups (3 with members)\n"; err != nil || out.String() != want {
		t.Errorf("got %q and %v, want %q", out.String(), err, want)
	}
}

func TestEachBlockedGroupGetsARemedy(t *testing.T) {
	t.Parallel()
	d := groupDelays{Blocking: []blockingLine{{Group: "billing"}, {Group: "mailer"}, {Group: "billing"}}}
	var out strings.Builder
	if err := d.print(&out); err != nil {
		t.Fatal(err)
	}
	for _, group := range []string{"billing", "mailer"} {
		if strings.Count(out.String(), "offset skip '"+group+"'") != 1 {
			t.Errorf("want one remedy for %s in\n%s", group, &out)
		}
	}
}
