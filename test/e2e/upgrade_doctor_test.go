// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package e2e

import (
	"strings"
	"testing"

	"github.com/goddard-mq/goddard/internal/testcluster/testrun"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

func TestDoctorBesideTheLastRelease(t *testing.T) {
	t.Parallel()
	s := prepare(t, setup{command: "server", set: []string{"enablePropertyFilter=true", "backupURL=file://" + t.TempDir()}})
	s.args = append(s.args, "--kafka-listen", address(freePort(t)))
	doctor := append([]string{"doctor"}, s.args[2:]...)
	s.args[0] = lastRelease(t)
	flags := len(s.args)
	s.args = append(s.args, "--defaults", "rocketmq")
	s.startReady()
	s.awaitOutput(true, "", "topic", "create", "orders", "--queues", "1")
	s.awaitOutput(true, "", "group", "create", "billing")
	s.awaitOutput(true, "", "group", "create", "canary", "--lane-of", "billing", "--lane-filter", "amount > 100")
	for group, condition := range map[string]string{"cities": "city = 'Bern' ORDER BY city", "sound": "city = 'Bern'"} {
		heartbeat := member{id: group, group: group, topic: "orders"}.heartbeat()
		subscription := heartbeat.ConsumerDataSet[0].SubscriptionDataSet[0]
		subscription.ExpressionType, subscription.SubString = protocol.ExpressionSQL92, condition
		dial(t, s.broker).must(protocol.HeartBeat, nil, jsonOf(heartbeat))
	}

	r := run(t, "", doctor...)
	for _, want := range []string{
		"group cities will get no messages of topic orders",
		`in the filter "amount > 100" of lane canary`,
		"minInSyncReplicas, failUnconfirmedSends",
		"at another address than 127.0.0.1",
		"keep their records for 7 days",
		"deletions will need --yes",
	} {
		if !strings.Contains(r.out, want) {
			t.Errorf("doctor does not say %q", want)
		}
	}
	for _, unwanted := range []string{"group sound", "enablePropertyFilter", "/metrics", "TLS settings", "could be checked"} {
		if strings.Contains(r.out, unwanted) {
			t.Errorf("doctor says %q", unwanted)
		}
	}
	if r.code != 1 || t.Failed() {
		t.Fatalf("exit code %d, want 1: %s%s", r.code, r.out, r.err)
	}

	s.args = s.args[:flags]
	s.restartAs(goddard(t))
	// The server records its start just after it has become ready.
	testrun.Eventually(t, "doctor names no steps after the upgrade", func() bool {
		return !strings.Contains(mustRun(t, "", doctor...), "\nupgrade ")
	})
}
