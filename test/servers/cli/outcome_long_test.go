// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall && !quick

package cli_test

import (
	"net/http"
	"strings"
	"testing"

	"github.com/goddard-mq/goddard/internal/testcluster/testrun"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

func TestOutcomesAreRecorded(t *testing.T) {
	t.Parallel()
	g := startGuarded(t, "--auth")
	for _, line := range []string{
		"topic create orders -q 1", "group create billing audit", "offset reset billing orders --to beginning",
		"offset reset audit orders --to beginning", "produce orders a b", "produce orders c --delay 1h",
		"mqadmin deleteSubGroup -c DefaultCluster -g audit -r true", "mqadmin deleteTopic -c DefaultCluster -t orders",
	} {
		g.do(line)
	}
	g.expect(g.admin, "config set mappedFileSizeCommitLog=1048576", false, "mappedFileSizeCommitLog")
	// The command's plan has refused that, so only a direct request reaches the broker and its audit log.
	change := &remoting.Command{Code: protocol.UpdateBrokerConfig, Body: []byte("mappedFileSizeCommitLog=1048576")}
	if resp := dialAs(t, g.says["broker"], g.admin).call(change); resp.Code == protocol.Success {
		t.Fatal("the broker changes the size of its log files")
	}
	if status := g.http("admin", g.password(), "/topics", `{"name":"returns"}`); status != http.StatusOK {
		t.Fatalf("the console creates no topic: status %d", status)
	}
	for line, parts := range map[string][]string{
		"cluster events -o json":                {`"unread":"orders=2"`, `"unread":"billing=2"`, `"timed":"1"`},
		"audit mappedFileSizeCommitLog -o json": {`"error":`},
		"audit returns -o json":                 {`"onBehalfOf":"admin"`},
	} {
		testrun.Eventually(t, line+" shows "+strings.Join(parts, " and "), func() bool {
			_, text := g.as(g.admin, line)
			for _, part := range parts {
				if !strings.Contains(text, part) {
					return false
				}
			}
			return true
		})
	}
}
