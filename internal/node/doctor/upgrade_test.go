// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package doctor

import (
	"fmt"
	"strings"
	"testing"

	"github.com/goddard-mq/goddard/internal/node"
)

func TestUpgradeStepsFollowTheSettings(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		change func(*node.Config)
		text   string
		want   bool
	}{
		{func(c *node.Config) { c.Access = new(node.AccessConfig) }, "HTTPS", true},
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
