// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package e2e

import (
	"strings"
	"testing"
)

// A server that has lost the others says that its routes may be outdated, but still returns them. The first server has begun without a controller,
// and the second one has no vote.
func TestNameServerWithoutTheOthers(t *testing.T) {
	t.Parallel()
	first := start(t, setup{command: "server"})
	dial(t, first.broker).createTopic("kept", 1)
	second := start(t, setup{command: "server", join: []string{first.nameServer}})
	c := &cluster{t: t, servers: []*server{first, second}}
	shows := func(what string, want ...string) {
		t.Helper()
		eventually(t, what, func() bool {
			line, _, _ := strings.Cut(run(t, "", "cluster", "describe", "--timeout", "3s", "-n", c.clients().nameServer).out, "\n")
			for _, text := range want {
				if !strings.Contains(line+",", text+",") {
					return false
				}
			}
			return true
		})
	}
	eventually(t, "both brokers are in sync", func() bool { return len(c.inSync(first)) == 2 })
	shows("both name servers work", first.nameServer, second.nameServer)
	first.whileFrozen(func() {
		shows("the second one is alone", first.nameServer+" (does not respond)", second.nameServer+" (routes may be outdated)")
		if out := mustRun(t, "", "mqadmin", "topicRoute", "-t", "kept", "-n", second.nameServer); !strings.Contains(out, second.broker) {
			t.Errorf("route without the other server: %s", out)
		}
	})
	shows("both work again", first.nameServer, second.nameServer)
}
