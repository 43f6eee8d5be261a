// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package e2e

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/goddard-mq/goddard/internal/testcluster/testrun"
	"github.com/goddard-mq/goddard/internal/testcluster/virtual"
)

// awaitHolds waits until the first brokers of servers have a value of holdUnreadMessages.
func awaitHolds(t *testing.T, want string, servers ...*server) {
	t.Helper()
	for _, s := range servers {
		testrun.Eventually(t, s.broker+" has holdUnreadMessages="+want, func() bool { return s.setting("holdUnreadMessages") == want })
	}
}

func TestSlaveInheritsAChosenValueOfRocketMQ(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		awaitHolds(t, "true", start(t, setup{}))
		master := start(t, setup{command: "server", set: []string{"holdUnreadMessages=false"}})
		slave := start(t, setup{nameServers: []string{master.nameServer}, set: []string{"brokerRole=SLAVE", "brokerId=1"}})
		awaitHolds(t, "false", master, slave)
		master.awaitOutput(false, "RocketMQ's values", "config", "set", "defaultSettings=rocketmq")
	})
}

func TestSavedChoiceOfRocketMQsDefaultsIsDiscarded(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		s := prepare(t, setup{command: "server"})
		changes := filepath.Join(s.data, "store", "config", "broker.properties")
		if err := os.MkdirAll(filepath.Dir(changes), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(changes, []byte("defaultSettings=rocketmq\n"), 0o600); err != nil {
			t.Fatal(err)
		}
		s.startReady()
		awaitHolds(t, "true", s)
		if content, err := os.ReadFile(changes); err != nil || !strings.Contains(string(content), "defaultSettings=safe\n") {
			t.Errorf("the previous release would find %q, error %v", content, err)
		}
	})
}
