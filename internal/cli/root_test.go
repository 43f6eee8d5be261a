// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package cli

import (
	"strings"
	"testing"
)

func TestServerIsTheSameWithoutTheOtherCommands(t *testing.T) {
	t.Parallel()
	args := []string{"server"}
	alone := commandsFor(args).Commands()
	among, _, err := Commands().Find(args)
	if err != nil || len(alone) != 1 {
		t.Fatalf("%d commands: %v", len(alone), err)
	}
	if got, want := alone[0].UsageString(), among.UsageString(); got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
}

func TestHelpListsRocketMQsRolesAfterTheEverydayCommands(t *testing.T) {
	t.Parallel()
	everyday, later, _ := strings.Cut(Commands().UsageString(), "RocketMQ's separate roles")
	for section, names := range map[string][]string{
		everyday: {"server", "produce", "status", "topic"},
		later:    {"nameserver", "broker", "controller", "proxy", "mqadmin"},
	} {
		for _, name := range names {
			if !strings.Contains(section, "\n  "+name+" ") {
				t.Errorf("%s is missing in:\n%s", name, section)
			}
		}
	}
}
