// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package definitions

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
	"testing"

	"github.com/goddard-mq/goddard/internal/admin/clusteradmin"
)

// largeCluster returns an empty cluster whose broker groups are in three racks.
func largeCluster(groups int) *clusteradmin.Defined {
	d := emptyCluster()
	d.Brokers = nil
	d.Racks = map[string]string{}
	for i := range groups {
		name := fmt.Sprintf("g%02d", i)
		d.Brokers = append(d.Brokers, name)
		d.Racks[name] = fmt.Sprint("rack", i%3)
	}
	return d
}

func mustApply(t *testing.T, d *clusteradmin.Defined, text string) string {
	t.Helper()
	changes, err := apply(d, text)
	if err != nil {
		t.Fatal(err)
	}
	return changes
}

func TestManyTopicsSpreadEvenly(t *testing.T) {
	t.Parallel()
	var file strings.Builder
	file.WriteString("topics:\n")
	for i := range 5000 {
		fmt.Fprintf(&file, "- {name: t%d, queues: 4}\n", i)
	}
	d := largeCluster(48)
	mustApply(t, d, file.String())
	topicsAt := map[string]int{}
	for name, places := range d.Topics {
		racks := map[string]bool{}
		for group := range places {
			racks[d.Racks[group]] = true
			topicsAt[group]++
		}
		if len(places) != 3 || len(racks) != 3 {
			t.Fatalf("topic %s has %d groups in %d racks", name, len(places), len(racks))
		}
	}
	if counts := slices.Sorted(maps.Values(topicsAt)); len(counts) != 48 || counts[47]-counts[0] > 1 {
		t.Errorf("topics by group: %v", topicsAt)
	}
}

func TestBrokerGroupsOfTopics(t *testing.T) {
	t.Parallel()
	const file = `topics:
- {name: usual, queues: 1}
- {name: wide, queues: 1, brokerGroups: 5}
- {name: all, queues: 1, brokerGroups: 100}
- {name: ordered, queues: 1, order: true}
`
	d := largeCluster(6)
	mustApply(t, d, file)
	for name, want := range map[string]int{"usual": 3, "wide": 5, "all": 6, "ordered": 1} {
		if got := len(d.Topics[name]); got != want {
			t.Errorf("topic %s has %d groups, want %d", name, got, want)
		}
	}
	exported, _, err := Write(d, Access{}, "")
	if err != nil {
		t.Fatal(err)
	}
	if changes := mustApply(t, d, file) + mustApply(t, d, string(exported)); changes != "" {
		t.Errorf("a second apply makes changes: %s", changes)
	}
	other := largeCluster(6)
	mustApply(t, other, string(exported))
	for name, places := range d.Topics {
		if got := slices.Sorted(maps.Keys(other.Topics[name])); !slices.Equal(got, slices.Sorted(maps.Keys(places))) {
			t.Errorf("in another cluster, topic %s has the groups %v", name, got)
		}
	}

	mustApply(t, d, "topics: [{name: usual, queues: 1, brokerGroups: 4}, {name: wide, queues: 1, brokerGroups: 2}]")
	if usual, wide := len(d.Topics["usual"]), len(d.Topics["wide"]); usual != 4 || wide != 5 {
		t.Errorf("the topics have %d and %d groups, want 4 and 5", usual, wide)
	}
	d.TopicGroups = math.MaxInt
	mustApply(t, d, "topics: [{name: early, queues: 1}]")
	if got := len(d.Topics["early"]); got != 6 {
		t.Errorf("before the upgrade is finished, a topic gets %d groups", got)
	}
}

func TestInvalidBrokerGroups(t *testing.T) {
	t.Parallel()
	for file, want := range map[string]string{
		"topics: [{name: t, queues: 1, brokerGroups: 0}]":                 "from 1 to",
		"topics: [{name: t, queues: 1, brokerGroups: 99999999999}]":       "from 1 to 2147483647",
		"topics: [{name: t, queues: 1, brokerGroups: all}]":               "from 1 to",
		"topics: [{name: t, queues: 1, brokerGroups: 2, brokers: [g00]}]": "either brokers or brokerGroups",
		"topics: [{name: t, queues: 1, brokerGroups: 2, order: true}]":    "gets one broker group",
		"groups: [{name: g, brokerGroups: 2}]":                            "unknown key",
	} {
		if _, err := apply(largeCluster(6), file); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want an error with %q", file, err, want)
		}
	}
}
