// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package doctor

import (
	"fmt"
	"strings"
	"testing"

	"github.com/goddard-mq/goddard/internal/node"
	"github.com/goddard-mq/goddard/internal/transport/tlsconfig"
)

func TestUpgradeStepsFollowTheSettings(t *testing.T) {
	t.Parallel()
	type settings = tlsconfig.Settings
	for _, c := range []struct {
		change func(*node.Config)
		text   string
		want   bool
	}{
		{func(c *node.Config) { c.TLS.Settings = settings{ClientAuth: "require", ServerTrust: "ca.pem"} },
			"tls.server.mode=enforcing, tls.server.authClient=true", true},
		{func(c *node.Config) { c.TLS.Settings = settings{Enable: "true", ClientTrust: "ca.pem"} }, "tls.client.authServer=true", true},
		{func(c *node.Config) {
			c.TLS.Settings = settings{ClientAuth: "require", Mode: "permissive", AuthClient: "false"}
		}, "TLS", false},
		{func(c *node.Config) { c.Access = new(node.AccessConfig) }, "/metrics", true},
		{func(c *node.Config) { c.Access, c.PublicMetrics = new(node.AccessConfig), true }, "/metrics", false},
		{func(c *node.Config) { c.Broker.Tier.URL = "file:///tier" }, "no tiered objects", true},
		{func(c *node.Config) { c.Broker.Tier.URL, c.Broker.Identity.IP = "file:///tier", "localhost" }, "no tiered objects", false},
		{func(*node.Config) {}, "holdUnreadMessages", true},
		{func(c *node.Config) { c.InFile = []string{"holdUnreadMessages"} }, "holdUnreadMessages", false},
		{func(*node.Config) {}, "not all versions and filters could be checked", true},
	} {
		cfg := doctorConfig(t)
		cfg.NameServer, cfg.HTTP = nil, "127.0.0.1:0"
		c.change(&cfg)
		d := &diagnosis{cfg: &cfg}
		d.checkUpgrade(t.Context())
		if got := fmt.Sprint(d.findings); strings.Contains(got, c.text) != c.want {
			t.Errorf("%q in the findings: want %t: %s", c.text, c.want, got)
		}
	}
}
