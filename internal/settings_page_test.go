// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package internal_test

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/goddard-mq/goddard/internal/config"
	"github.com/goddard-mq/goddard/internal/node"
)

// To update the page after a change: go test ./internal -run TestSettingsPage -update
func TestSettingsPage(t *testing.T) {
	t.Parallel()
	cfg := node.Defaults(true, true)
	terse := strings.NewReplacer("a whole number of ", "", "a whole number, ", "", "a whole number from ", "", "true or false", "boolean")
	var page strings.Builder
	for _, role := range []struct {
		name   string
		config any
	}{{"Broker", cfg.Broker}, {"Name server", cfg.NameServer}, {node.RoleProxy, node.DefaultProxySettings()}} {
		entries := config.Reference(role.config)
		slices.SortFunc(entries, func(a, b config.Entry) int { return cmp.Compare(strings.ToLower(a.Key), strings.ToLower(b.Key)) })
		fmt.Fprintf(&page, "## %s\n\n| Key | Default | Values | Changes take effect | Effect |\n|---|---|---|---|---|\n", role.name)
		for _, e := range entries {
			if e.Effect == "" {
				t.Errorf("%s: write in internal/config/effects.txt what it does", e.Key)
			}
			if config.ScopeOf(e.Key) == "" {
				t.Errorf("%s: declare in internal/config/scopes.txt whether it belongs to the machine or to the data", e.Key)
			} else if config.OfData(e.Key) {
				e.Effect += ". [Belongs to the data](../operate/metadata.md#settings-of-the-data)"
			}
			fmt.Fprintf(&page, "| `%s` | %s | %s | %s | %s |\n", e.Key, e.Default, terse.Replace(e.Values), e.Change, e.Effect)
		}
		page.WriteString("\n")
	}
	checkPage(t, "../docs/reference/configuration.md", strings.TrimSuffix(page.String(), "\n"))
}
