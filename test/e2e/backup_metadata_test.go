// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package e2e

import (
	"slices"
	"strings"
	"testing"

	"github.com/goddard-mq/goddard/internal/testcluster/virtual"
)

func TestRestoreKeepsDefinitionsAndWindowsOfPlacedGroups(t *testing.T) {
	virtual.Test(t, testRestoreKeepsDefinitionsAndWindowsOfPlacedGroups)
}

func testRestoreKeepsDefinitionsAndWindowsOfPlacedGroups(t *testing.T) {
	placed := func() *cluster {
		c := newCluster(t, 3, setup{})
		for _, s := range c.servers {
			s.args = append(s.args, "--replicas", "3")
		}
		return c
	}
	on := func(c *cluster, args string) string {
		t.Helper()
		return mustRun(t, "", append(strings.Fields(args), "-n", c.clients().nameServer)...)
	}
	c, url := placed(), "file://"+t.TempDir()
	c.startAll()
	c.waitInSync()
	for _, args := range []string{
		"topic create pay -q 1 --dedup-window 1h --dedup-by key", "topic create orders -q 3 -a reserve.time=100", "group create billing",
		"config set maxMessageSize=1000000 --yes",
	} {
		on(c, args)
	}
	c.waitRouted("orders")
	on(c, "produce pay first --keys k")
	definitions := on(c, "cluster export")
	for _, name := range []string{"pay", "dedup.window", "orders", "billing", "maxMessageSize"} {
		if !strings.Contains(definitions, name) {
			t.Fatalf("%s is missing in:\n%s", name, definitions)
		}
	}
	createBackup(t, c.clients(), url)
	for _, s := range c.servers {
		s.kill()
	}

	c = placed()
	mustRun(t, "", "backup", "restore", url, "--data", c.servers[1].data)
	c.startAll()
	c.waitInSync()
	c.waitRouted("orders")
	if got := on(c, "cluster export"); got != definitions {
		t.Errorf("restored:\n%s\nwant:\n%s", got, definitions)
	}
	on(c, "produce pay repeated --keys k")
	on(c, "produce pay second --keys l")
	if got := strings.Fields(on(c, "consume pay -o body")); !slices.Equal(got, []string{"first", "second"}) {
		t.Errorf("the topic with a window has %q", got)
	}
}
