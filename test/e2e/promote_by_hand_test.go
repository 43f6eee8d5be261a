// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package e2e

import (
	"strings"
	"testing"
)

func TestPromotionByHandWarns(t *testing.T) {
	t.Parallel()
	master := start(t, setup{command: "server"})
	slave := start(t, setup{nameServers: []string{master.nameServer}, set: []string{"brokerRole=SLAVE", "brokerId=1"}})
	for _, s := range []*server{master, slave} {
		r := run(t, "", "config", "set", "brokerRole=SYNC_MASTER", "--broker", s.broker, "-n", master.nameServer)
		if r.code != 0 || strings.Contains(r.err, "without a comparison") != (s == slave) {
			t.Errorf("at %s, with the slave at %s: %+v", s.broker, slave.broker, r)
		}
	}
}
