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

// commonSettings lists the broker's settings that people choose, by subject. The page begins with them.
var commonSettings = []struct{ subject, keys string }{
	{"Retention and disk", `fileReservedTime unreadReservedTime fileReservedBytes diskMaxUsedSpaceRatio diskSpaceCleanForciblyRatio
		diskSpaceWarningLevelRatio compressLogAfter queueIndex`},
	{"Copies", "flushDiskType allAckInSyncStateSet inSyncReplicas minInSyncReplicas brokerElectionPriority replicationCompression"},
	{"Backups and tiered storage", "backupURL backupInterval backupKeep backupKeyFile tieredStoreURL"},
	{"Topics and groups", "autoCreateTopicEnable autoCreateSubscriptionGroup enableNamespaces enableMixedMessageType"},
	{"Messages", `maxMessageSize timerMaxDelaySec messageDelayLevel transactionTimeOut transactionCheckInterval dedupMaxIds
		traceTopicEnable`},
	{"Consumers", `memberExpirySeconds filterRolloutTimeout rocketmq.broker.rebalance.lockMaxLiveTime stuckConsumerTimeout
		fallingBehindTimeout`},
	{"Operation", `brokerClusterName proxyProtocolTrustedAddresses upgradeFinishDelaySeconds scrubInterval metricsExporterType
		metricsGrpcExporterTarget metricsLabel`},
}

var terseValues = strings.NewReplacer("a whole number of ", "", "a whole number, ", "", "a whole number from ", "", "true or false", "boolean")

// settingRow returns the row of a setting in a table.
func settingRow(t *testing.T, e config.Entry) string {
	t.Helper()
	if e.Effect == "" {
		t.Errorf("%s: write in internal/config/effects.txt what it does", e.Key)
	}
	key := "`" + e.Key + "`"
	if config.ScopeOf(e.Key) == "" {
		t.Errorf("%s: declare in internal/config/scopes.txt whether it belongs to the machine or to the data", e.Key)
	} else if config.OfData(e.Key) {
		key += "†"
	}
	return fmt.Sprintf("| %s | %s | %s | %s |", key, e.Default, terseValues.Replace(e.Values), e.Effect)
}

// commonTables returns the tables of the common settings, and the broker's other settings.
func commonTables(t *testing.T, entries []config.Entry) (tables string, others []config.Entry) {
	t.Helper()
	change := map[config.Change]string{config.Immediately: "now", config.AfterRestart: "restart", config.AtStartOnly: "start"}
	for _, common := range commonSettings {
		tables += "### " + common.subject + "\n\n| Key | Default | Values | Effect | Change |\n|---|---|---|---|---|\n"
		for key := range strings.FieldsSeq(common.keys) {
			i := slices.IndexFunc(entries, func(e config.Entry) bool { return e.Key == key })
			if i < 0 {
				t.Fatalf("commonSettings has %s twice, or the broker has no such setting", key)
			}
			tables += settingRow(t, entries[i]) + " " + change[entries[i].Change] + " |\n"
			entries = slices.Delete(entries, i, i+1)
		}
		tables += "\n"
	}
	return strings.TrimSuffix(tables, "\n"), entries
}

// To update the page after a change: make docs
func TestSettingsPage(t *testing.T) {
	t.Parallel()
	cfg := node.Defaults(true, true)
	common, ofBroker := commonTables(t, config.Reference(cfg.Broker))
	// This key has one value, which only servers read.
	ofBroker = slices.DeleteFunc(ofBroker, func(e config.Entry) bool { return e.Key == config.DefaultsKey })
	var page strings.Builder
	for _, role := range []struct {
		name    string
		entries []config.Entry
	}{
		{"Broker", ofBroker},
		{"Name server", config.Reference(cfg.NameServer)},
		{node.RoleProxy, config.Reference(node.DefaultProxySettings())},
		{"Planned stops", config.Reference(node.DefaultDrainSettings())},
	} {
		slices.SortFunc(role.entries, func(a, b config.Entry) int { return cmp.Compare(strings.ToLower(a.Key), strings.ToLower(b.Key)) })
		rows := map[config.Change]string{}
		for _, e := range role.entries {
			rows[e.Change] += settingRow(t, e) + "\n"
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
	checkPage(t, "../../../docs/reference/configuration.md", common, strings.TrimSuffix(page.String(), "\n"))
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
