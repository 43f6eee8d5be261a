// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package manual_test

import (
	"cmp"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/goddard-mq/goddard/internal/config"
	"github.com/goddard-mq/goddard/internal/node"
)

// settingsTables lists the tables of each role, in the order of the page.
var settingsTables = []struct {
	change  config.Change
	heading string
}{
	{config.Immediately, "Changes apply immediately"},
	{config.AfterRestart, "Changes need a restart"},
	{config.AtStartOnly, "Changes need a restart, and requests cannot make them"},
}

// To update the page after a change: make docs
func TestSettingsPage(t *testing.T) {
	t.Parallel()
	cfg := node.Defaults(true, true)
	terse := strings.NewReplacer("a whole number of ", "", "a whole number, ", "", "a whole number from ", "", "true or false", "boolean")
	var page strings.Builder
	for _, role := range []struct {
		name   string
		config any
	}{
		{"Broker", cfg.Broker},
		{"Name server", cfg.NameServer},
		{node.RoleProxy, node.DefaultProxySettings()},
		{"Planned stops", node.DefaultDrainSettings()},
	} {
		entries := config.Reference(role.config)
		slices.SortFunc(entries, func(a, b config.Entry) int { return cmp.Compare(strings.ToLower(a.Key), strings.ToLower(b.Key)) })
		rows := map[config.Change]string{}
		for _, e := range entries {
			if e.Effect == "" {
				t.Errorf("%s: write in internal/config/effects.txt what it does", e.Key)
			}
			key := "`" + e.Key + "`"
			if config.ScopeOf(e.Key) == "" {
				t.Errorf("%s: declare in internal/config/scopes.txt whether it belongs to the machine or to the data", e.Key)
			} else if config.OfData(e.Key) {
				key += "†"
			}
			rows[e.Change] += fmt.Sprintf("| %s | %s | %s | %s |\n", key, e.Default, terse.Replace(e.Values), e.Effect)
		}
		fmt.Fprintf(&page, "## %s\n\n", role.name)
		for _, table := range settingsTables {
			if text := rows[table.change]; text != "" {
				fmt.Fprintf(&page, "### %s\n\n| Key | Default | Values | Effect |\n|---|---|---|---|\n%s\n", table.heading, text)
			}
			delete(rows, table.change)
		}
		for change := range rows {
			t.Errorf("settingsTables has no table for %q", change)
		}
	}
	checkPage(t, "../../../docs/reference/configuration.md", strings.TrimSuffix(page.String(), "\n"))
}

func TestManualHasRocketMQsValuesAsOneBlock(t *testing.T) {
	t.Parallel()
	page, err := os.ReadFile("../../../docs/rocketmq/defaults.md")
	if block := "```properties\n" + config.FormatProperties(config.RocketMQValues) + "```"; !strings.Contains(string(page), block) {
		t.Errorf("the page lacks this block (%v):\n%s", err, block)
	}
	cfg := node.Defaults(false, true)
	for _, kv := range config.RocketMQValues {
		if value, known := config.Get(cfg.Broker, kv.Key); !known || value == kv.Value {
			t.Errorf("%s has the default %q, want one that differs from RocketMQ's value", kv.Key, value)
		}
	}
}
