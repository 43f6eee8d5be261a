// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package cli_test

import (
	"strings"
	"testing"

	"github.com/goddard-mq/goddard/internal/testcluster"
)

func TestOnlyBrokerNeedsNoName(t *testing.T) {
	t.Parallel()
	c := testcluster.Start(t, testcluster.Config{})
	must(t, c, "", "topic", "create", "orders", "--queues", "2")
	must(t, c, "", "group", "create", "billing")
	for _, step := range [][2]string{
		{"produce orders hello --queue 1", "queue broker-a:1"},
		{"consume orders --queue 0 --queue 1", "hello"},
		{"message browse orders --queue 1", "hello"},
		{"message search orders --queue 1", "hello"},
		{"topic export orders --queue 1", "hello"},
		{"offset reset billing orders --to 0 --queue 1", "broker-a:1"},
		{"offset skip billing orders --queue 1 --count 1 --yes", "1 message skipped"},
		{"broker clean --dry-run", "broker-a"},
		{"broker drain --undo", "broker-a"},
	} {
		if got := run(t, c, "", strings.Fields(step[0])...); got.code != exitOK || !strings.Contains(got.out, step[1]) {
			t.Errorf("%s: %+v, want %q", step[0], got, step[1])
		}
	}

	// Users type a bare command to see its help, which must not stop all producers.
	if got := run(t, c, "", "broker", "drain"); got.code != exitUsage || !strings.Contains(got.err, "broker-a") {
		t.Errorf("broker drain: %+v", got)
	}
	must(t, c, "", "produce", "orders", "hello")
}

func TestMissingOrWrongBrokerListsTheNames(t *testing.T) {
	t.Parallel()
	c := testcluster.Start(t, testcluster.Config{Brokers: 2})
	must(t, c, "", "topic", "create", "orders", "--queues", "2")
	must(t, c, "", "group", "create", "billing")
	refuses := func(line string, code int) {
		t.Helper()
		if got := run(t, c, "", strings.Fields(line)...); got.code != code || !strings.Contains(got.err, "broker-a, broker-b") {
			t.Errorf("%s: %+v", line, got)
		}
	}
	for _, line := range []string{
		"produce orders m", "consume orders", "message browse orders", "message search orders", "topic export orders",
		"offset reset billing orders --to 0", "offset skip billing orders",
	} {
		refuses(line+" --queue 1", exitUsage)
		refuses(line+" --queue nosuch:1", exitFailed)
	}
	for _, line := range []string{"broker clean", "broker drain", "broker promote", "broker forget"} {
		refuses(line, exitUsage)
		refuses(line+" nosuch", exitFailed)
	}
	refuses("cluster elect", exitUsage)
	refuses("cluster remove-group nosuch", exitFailed)
	refuses("topic describe orders --broker nosuch", exitFailed)
	if out := must(t, c, "", "offset", "skip", "billing", "orders", "--queue", "1", "--broker", "broker-b", "--yes"); !strings.Contains(out, "broker-b:1") {
		t.Errorf("--broker does not choose the queue's broker: %s", out)
	}

	// A group that is down still counts, so that a command does not go to the wrong group during an outage.
	c.Brokers[1].Stop()
	refuses("produce orders m --queue 1", exitUsage)
	refuses("broker drain", exitUsage)
}
