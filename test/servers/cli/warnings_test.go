// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall && !quick

package cli_test

import (
	"strings"
	"testing"

	"github.com/goddard-mq/goddard/internal/testcluster"
)

func TestCommandsAndMqadminWarnAlike(t *testing.T) {
	t.Parallel()
	const update = "mqadmin updateTopic -c DefaultCluster -t T "
	for want, lines := range map[string][]string{
		"can overtake":                {"topic expand T -q 3", "topic update T -q 3", update + "-r 3 -w 3"},
		"keeps its order":             {"topic expand T -q 4", "topic update T -q 4", update + "-r 4 -w 4"},
		"1 unread message in 1 queue": {update + "-r 1 -w 1"},
		"nobody could read":           {update + "-r 2 -w 3"},
		"older than 1 hour":           {"topic update T --attribute reserve.time=1", update + "-r 2 -w 2 -a +reserve.time=1"},
		"loses 1 unread message":      {"mqadmin deleteTopic -c DefaultCluster -t T"},
		"soon delete older messages":  {"mqadmin updateBrokerConfig -c DefaultCluster -k fileReservedTime -v 1"},
	} {
		for _, line := range lines {
			c := testcluster.Start(t, unguarded())
			must(t, c, "", "topic", "create", "T", "-q", "2", "--order")
			must(t, c, "", "produce", "T", "a", "--queue", "broker-a:1")
			if got := run(t, c, "", strings.Fields(line)...); got.code != exitOK || !strings.Contains(got.err, want) || strings.Contains(got.out, want) {
				t.Errorf("goddard %s: %+v, want success and %q on standard error", line, got, want)
			}
		}
	}
}
