// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package contract_test

import (
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/goddard-mq/goddard/internal/broker/state"
	"github.com/goddard-mq/goddard/internal/broker/state/inventory"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// rules say which field of state.Component a table needs if it has another one. They cover what no event shows.
var rules = []struct {
	with, needs string
	except      map[string]string // reasons, by table
}{
	{with: "Apply", needs: "Kind"},
	{with: "Page", needs: "Kind"},
	{with: "Page", needs: "Restore"},
	{with: "Journaled", needs: "Apply"},
	{with: "Restore", needs: "Page"},
	{with: "Incomplete", needs: "CaughtUp"},
	{with: "Flush", needs: "Files"},
	{with: "Journaled", needs: "Backup"}, // a copy of the file would lack the journal
	{with: "Needs", needs: "Waiting", except: map[string]string{
		protocol.PendingLanes: "the messages are copied as fast as possible, so there is nothing to move",
	}},
	{with: "Waiting", needs: "Move"},
	{with: "Move", needs: "Needs"},
	{with: "Needs", needs: "Pending"},
	{with: "Files", needs: "Flush", except: map[string]string{
		"request modes":    "each change is saved at once",
		"consumer offsets": "writing them is what flushes the other tables",
	}},
	{with: "Files", needs: "Rebuild", except: map[string]string{
		"topics": olderSettings, "consumer groups": olderSettings, "request modes": olderSettings,
		"consumer offsets": repeats, "queue locks": repeats, "deletions": repeats, protocol.PendingDelayed: repeats,
		"agreements with the controllers": "the master compares all topics and groups again",
	}},
	{with: "RemoveTopic", needs: "RemoveBefore", except: map[string]string{
		"queue ends": continues, "offsets of broadcasting consumers": continues, "statistics": continues, "leases of POP consumers": continues,
		"notes of offsets":                   continues,
		"history of groups":                  continues,
		"learnt facts":                       continues,
		"namespaces of topics":               continues,
		"retry topics":                       "retries of old and new messages share a queue, and stay",
		"messages in segments":               "the store hides the old messages, and the master then shortens the ranges",
		"archived messages of tiered topics": "a late deletion keeps all messages of a tiered topic",
	}},
}

// Reasons that several exceptions share.
const (
	olderSettings = "an old file has old settings, which the broker logs"
	repeats       = "with an old file, messages are delivered again, and none is lost"
	continues     = "the table has no messages, and the queues continue at their offsets"
)

func TestTablesDeclareWhatTheyNeed(t *testing.T) {
	t.Parallel()
	for _, table := range realTables(t) {
		has := func(field string) bool { return !reflect.ValueOf(*table).FieldByName(field).IsZero() }
		for _, r := range rules {
			if r.with == "Files" && table.Derived { // it can do without them
				continue
			}
			switch lacks, reason := has(r.with) && !has(r.needs), r.except[table.Name]; {
			case lacks && reason == "":
				t.Errorf("%s: a table with %s needs %s, or an exception with its reason", table.Name, r.with, r.needs)
			case !lacks && reason != "":
				t.Errorf("%s: the exception from %s does not apply: %s", table.Name, r.needs, reason)
			}
		}
	}
}

// undeclared has the files of the config directory that belong to no table, with the reason.
var undeclared = map[string]string{
	"replica.json":             "it is the identity of one broker, and must not be copied",
	"tieredStore.json":         "it repeats a setting of one broker, and each start writes it again",
	"broker.properties":        "it has the changed settings of one broker; others get them as settings of the data",
	"broker-shared.properties": "it has the shared settings that one broker has seen; the controllers have them all",
	"limits.json":              "it has the limits of one broker's last run; without it, lower ones apply at once",
	"filterRollouts.json":      "it matters only for a minute after a start, and an earlier release leaves it outdated",
	"timercheck":               "the timer index is derived from the log",
	"timermetrics":             "the timer index is derived from the log",
}

// stateFiles returns the names of the master's state files, and of those that have a journal.
func (c *cluster) stateFiles() (names, journaled []string) {
	synctest.Wait()
	entries, err := c.masterServer().Disk.ReadDir(configDir)
	c.must(err)
	for _, e := range entries {
		if name, ok := strings.CutSuffix(e.Name(), inventory.JournalSuffix); ok {
			journaled = append(journaled, name)
		} else if ext := filepath.Ext(name); ext != ".bak" && ext != ".old" && ext != ".tmp" {
			names = append(names, name)
		}
	}
	return names, journaled
}

// checkFiles checks that the tables declare all files and journals that the master has written. Otherwise nobody would notice their loss.
func (c *cluster) checkFiles(tables []*state.Component) {
	names, journaled := c.stateFiles()
	for _, name := range names {
		switch i := slices.IndexFunc(tables, func(t *state.Component) bool { return slices.Contains(t.Files, name) }); {
		case i < 0 && undeclared[name] == "":
			c.t.Errorf("no table has %s in its Files", name)
		case i >= 0 && !tables[i].Journaled && !tables[i].Derived && slices.Contains(journaled, name): // a Derived table may lose its files
			c.t.Errorf("%s: %s has a journal, but the table is not Journaled", tables[i].Name, name)
		}
	}
}

// repairable are the files that always have a journal, from which package versioned can repair them.
var repairable = []string{"topics.json", "subscriptionGroup.json", "deletions.json"}

// checkNoJournals checks that a stopped master has left each table whole in its file, where RocketMQ and older releases read it.
func (c *cluster) checkNoJournals() {
	_, journaled := c.stateFiles()
	for _, name := range journaled {
		if !slices.Contains(repairable, name) {
			c.t.Errorf("after a clean stop, %s has a journal", name)
		}
	}
}
