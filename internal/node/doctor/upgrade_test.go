// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package doctor

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/goddard-mq/goddard/internal/node"
	"github.com/goddard-mq/goddard/internal/transport/tlsconfig"
)

func TestUpgradeStepsFollowTheSettings(t *testing.T) {
	t.Parallel()
	keyFile := filepath.Join(t.TempDir(), "cluster.key")
	if err := os.WriteFile(keyFile, []byte("0123456789abcdefghijklmnopqrstuvwxyzABCD"), 0o600); err != nil {
		t.Fatal(err)
	}
	keyedCluster := func(settings tlsconfig.Settings) func(*node.Config) {
		return func(c *node.Config) {
			c.Access = new(node.AccessConfig)
			c.Cluster = new(node.ClusterConfig)
			c.ClusterKey.File = keyFile
			c.TLS.Settings = settings
		}
	}
	controlled := func(allAck bool) func(*node.Config) {
		return func(c *node.Config) {
			c.Broker.Replication.Controller = true
			c.Broker.Replication.AllAck = allAck
		}
	}
	for _, c := range []struct {
		change func(*node.Config)
		text   string
		want   bool
	}{
		{keyedCluster(tlsconfig.Settings{}), "HTTPS", true},
		{keyedCluster(tlsconfig.Settings{AllowPlain: "true"}), "HTTPS", false},
		{keyedCluster(tlsconfig.Settings{Mode: "disabled"}), "HTTPS", false},
		{keyedCluster(tlsconfig.Settings{Mode: "disabled"}), "GODDARD_TLS=false", true},
		{keyedCluster(tlsconfig.Settings{}), "GODDARD_TLS=false", false},
		{controlled(false), "will refuse sends", true},
		{controlled(true), "will refuse sends", false},
		{func(c *node.Config) { c.Access = new(node.AccessConfig) }, "HTTPS", false}, // A single server has no CA.
		{func(*node.Config) {}, "HTTPS", false},
		{func(*node.Config) {}, "beyond 14 days", true},
		{func(c *node.Config) { c.InFile = []string{"fileReservedTime"} }, "beyond 14 days", false},
		{func(c *node.Config) { c.Pinned = []string{"unreadReservedTime"} }, "beyond 14 days", false},
	} {
		cfg := doctorConfig(t)
		c.change(&cfg)
		d := &diagnosis{cfg: &cfg}
		d.addUpgradeSteps()
		if got := fmt.Sprint(d.findings); strings.Contains(got, c.text) != c.want {
			t.Errorf("%q in the findings: want %t: %s", c.text, c.want, got)
		}
	}
}
