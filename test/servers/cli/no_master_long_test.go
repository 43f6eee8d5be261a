// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall && !quick

package cli_test

import (
	"regexp"
	"strings"
	"sync"
	"testing"

	"github.com/goddard-mq/goddard/internal/cli"
	"github.com/goddard-mq/goddard/internal/testcluster"
	"github.com/goddard-mq/goddard/internal/testcluster/testrun"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// One of two broker groups has only its slave. No command may leave this group out and report success.
func TestCommandsWhileABrokerGroupHasNoMaster(t *testing.T) {
	t.Parallel()
	c := testcluster.Start(t, testcluster.Config{Brokers: 2, Slaves: 1})
	must(t, c, "", "topic", "create", "orders", "-b", "broker-b", "--queues", "2")
	must(t, c, "", "group", "create", "billing")
	must(t, c, "", "group", "create", "local", "-b", "broker-b")
	must(t, c, "", "produce", "orders", "one", "two", "three")
	offsetID := regexp.MustCompile(`"offsetId":"(\w+)"`).FindStringSubmatch(must(t, c, "", "consume", "orders", "--max", "1", "-o", "json"))[1]
	must(t, c, "", "offset", "reset", "billing", "orders", "--to", "beginning", "--yes")
	awaitLag(t, c.Slaves[1].Addr, "billing", 3)
	c.Brokers[1].Stop()

	const noMaster, slave = "broker-b: the broker group has no master now", "broker-b has no master: asking its slave"
	runTogether(t, c, []outcome{
		{"group list", exitOK, "local", slave},
		{"group list --long -o json", exitOK, `"group":"billing","members":0,"lag":3`, slave},
		{"group describe billing", exitOK, "broker-b", slave},
		{"group update billing --retry-max 3", exitFailed, "billing updated at broker-a", noMaster},
		{"topic expand orders --queues 4", exitFailed, "",
			"broker-b: the growth is unfinished, so repeat the change when this fault is gone: the broker group has no master now"},
		{"message get " + offsetID, exitOK, offsetID, slave},
		{"offset reset billing orders --to latest --yes", exitFailed, "", "has no master now"},
		{"config set fileReservedTime=50", exitFailed, "broker-a", noMaster},
		{"cluster describe", exitFailed, "slave 1", "group broker-b has no master"},
		{"timer list", exitFailed, "", noMaster},
		{"transaction list", exitFailed, "", noMaster},
		{"topic create jobs --attribute message.type=DELAY", exitFailed, "jobs created at broker-a", noMaster},
		{"topic create used", exitFailed, "used created at broker-a", noMaster},
		{"group create workers --retry-max 2", exitFailed, "workers created at broker-a", noMaster},
	})

	// The errors say that the commands can be repeated.
	must(t, c, "", "produce", "used", "one")
	c.Brokers[1].Start()
	const expand = "'goddard topic expand' to add it to broker-b"
	runTogether(t, c, []outcome{
		{"topic create jobs", exitFailed, "", expand},
		{"topic create used", exitFailed, "", expand},
		{"group create workers --retry-max 2 --retry-queues 3", exitFailed, "", "already exists at broker-a:"},
	})
	runTogether(t, c, []outcome{
		{"topic create jobs --attribute message.type=DELAY --if-not-exists", exitOK, "jobs created at broker-b", ""},
		{"topic expand used", exitOK, "used expanded at broker-b", ""},
		{"group create workers --retry-max 2", exitOK, "workers created at broker-b", ""},
	})
}

// outcome is a command line with its exit code and parts of its output.
type outcome struct {
	args     string
	code     int
	out, err string
}

// runTogether runs commands at the same time, because each may wait for a master.
func runTogether(t *testing.T, c *testcluster.Cluster, all []outcome) {
	var running sync.WaitGroup
	for _, want := range all {
		running.Go(func() {
			var out, err strings.Builder
			code := cli.Run(t.Context(), against(c, strings.Fields(want.args)), strings.NewReader(""), &out, &err)
			if code != want.code || !strings.Contains(out.String(), want.out) || !strings.Contains(err.String(), want.err) {
				t.Errorf("exit code %d, output %q and %q, want %+v", code, &out, &err, want)
			}
		})
	}
	running.Wait()
}

// awaitLag waits until a broker knows that a group has to consume some messages.
func awaitLag(t *testing.T, addr, group string, want int64) {
	t.Helper()
	conns := remoting.NewClient(nil, nil, remoting.DefaultConfig())
	defer func() { _ = conns.Close() }()
	testrun.Eventually(t, addr+" has the messages and offsets of group "+group, func() bool {
		resp, err := conns.Call(t.Context(), addr, &remoting.Command{Code: protocol.GetConsumeStats, Header: header.Of(&protocol.ConsumeStatsHeader{ConsumerGroup: group})})
		var stats protocol.ConsumeStats
		if err != nil || javajson.Unmarshal(resp.Body, &stats) != nil {
			return false
		}
		lag := int64(0)
		for _, o := range stats.OffsetTable {
			lag += o.BrokerOffset - o.ConsumerOffset
		}
		return lag == want
	})
}
