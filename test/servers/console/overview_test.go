// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package console_test

import (
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/clusteradmin"
	"github.com/goddard-mq/goddard/internal/broker"
	"github.com/goddard-mq/goddard/internal/console/api"
	"github.com/goddard-mq/goddard/internal/console/ops/clusterops"
	"github.com/goddard-mq/goddard/internal/console/ops/groupops"
	"github.com/goddard-mq/goddard/internal/console/watch"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// The overview names a group that falls further behind, with the reason that its page shows. The console observes only
// Java brokers itself.
func TestReasonOfSlowGroups(t *testing.T) {
	t.Parallel()
	r := start(t)
	c := &api.Call{Services: r.console.Services}
	nodes := []clusteradmin.NodeInfo{
		node("java", 0, map[string]string{}),
		node("goddard", 0, map[string]string{protocol.GoddardVersionKey: "1.1.0"}),
	}
	var trends watch.JavaTrends
	for second := int64(0); second <= 120; second += 10 {
		c.Snap = &watch.Snapshot{At: time.Unix(second, 0), Nodes: nodes}
		slow := protocol.OffsetWrapper{BrokerOffset: 30 * second, ConsumerOffset: 3 * second}
		trends = trends.Observe(c.Snap, map[string]map[protocol.MessageQueue]protocol.OffsetWrapper{
			"slow": {{Topic: "orders", BrokerName: "java"}: slow, {Topic: "orders", BrokerName: "goddard"}: slow},
		})
	}
	if len(c.Snap.Faults) != 1 {
		t.Errorf("faults: %+v, want one", c.Snap.Faults)
	}
	want := "Group slow: The group falls behind in topic orders at java. " +
		"Messages arrive faster than they are consumed: 30 per second in, 3 out."
	if got := clusterops.Problems(c); !slices.ContainsFunc(got, func(p api.Problem) bool { return strings.HasPrefix(p.Text, want) && p.Path == "/groups/slow" }) {
		t.Errorf("problems: %v, want one with %q", got, want)
	}
}

func TestStacksOfHandlersComeFirst(t *testing.T) {
	t.Parallel()
	const idle, timer = "ConsumeMessageThread_1 TID: 7 STATE: WAITING\nsun.misc.Unsafe.park(Native Method)", "goroutine 1 [select]:\nmain.main()"
	const java, golang = "ConsumeMessageThread_2 TID: 8 STATE: RUNNABLE\norg.apache.rocketmq.client.impl.consumer.ConsumeMessageConcurrentlyService$ConsumeRequest.run(ConsumeMessageConcurrentlyService.java:402)",
		"goroutine 9 [sleep]:\ngithub.com/goddard-mq/goddard/client.(*Consumer).call(0x1)"
	want := strings.Join([]string{java, golang, idle, timer}, "\n\n")
	if got := groupops.HandlersFirst(strings.Join([]string{idle, java, timer, golang}, "\n\n") + "\n\n"); got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
	if got := groupops.HandlersFirst(""); got != "" {
		t.Errorf("without stack traces: %q", got)
	}
}

// A group that was stopped is not forgotten.
func TestStoppedGroups(t *testing.T) {
	t.Parallel()
	r := start(t)
	r.must("POST", "/groups", map[string]any{"name": "billing"}, nil)
	r.must("POST", "/groups", map[string]any{"name": "mailer"}, nil)
	r.must("PUT", "/groups/billing", map[string]any{"enabled": "false"}, nil)
	var page clusterops.OverviewPage
	want := "Groups whose consumption is stopped in their settings: 1 (billing)."
	if r.must("GET", "/overview", nil, &page); !slices.ContainsFunc(page.Problems, func(p api.Problem) bool { return p.Text == want && p.Path == "/groups/billing" }) {
		t.Errorf("the overview has the problems %+v, want %q", page.Problems, want)
	}
	if text := r.page("/"); !strings.Contains(text, "messages exist only once: broker-a") {
		t.Errorf("the overview with a problem does not name the broker without a replica:\n%s", text)
	}
	var list groupops.GroupList
	if r.must("GET", "/groups?state=faulty", nil, &list); len(list.Groups) != 1 || list.Groups[0].Name != "billing" || !list.Groups[0].Stopped {
		t.Errorf("groups with faults: %+v, want billing", list.Groups)
	}
	r.must("PUT", "/groups/billing", map[string]any{"enabled": "true"}, nil)
	if r.must("GET", "/groups?state=faulty", nil, &list); len(list.Groups) != 0 {
		t.Errorf("groups with faults after billing was started again: %+v", list.Groups)
	}
}

func node(name string, id int64, table map[string]string) clusteradmin.NodeInfo {
	return clusteradmin.NodeInfo{Name: name, Addr: name, ID: id, Table: table}
}

func TestMastersWithoutReplica(t *testing.T) {
	t.Parallel()
	s := &watch.Snapshot{Nodes: []clusteradmin.NodeInfo{node("a", 0, nil), node("a", 1, nil), node("b", 0, nil)}}
	if got := s.Single(); !slices.Equal(got, []string{"b"}) {
		t.Errorf("without a replica: %v, want b", got)
	}
}

func TestRefusalIsNoAbsentBroker(t *testing.T) {
	t.Parallel()
	r := start(t)
	for _, refused := range []bool{false, true} {
		n := node("a", 0, nil)
		n.Table, n.Refused = nil, refused
		problems := clusterops.Problems(&api.Call{Services: r.console.Services, Snap: &watch.Snapshot{Nodes: []clusteradmin.NodeInfo{n}}})
		has := func(text string) bool {
			return slices.ContainsFunc(problems, func(p api.Problem) bool { return strings.Contains(p.Text, text) })
		}
		if has("refuses the credentials") != refused || has("does not respond") == refused {
			t.Errorf("refused: %t, problems: %v", refused, problems)
		}
	}
}

// A full disk is reported from the levels that its broker is set to.
func TestDiskLevelsAreThoseOfTheBroker(t *testing.T) {
	t.Parallel()
	r := start(t)
	reported := func(expired, clean int32) map[string]string {
		r := startWith(t, options{broker: func(c *broker.Config) {
			c.Store.Retention.MaxUsedPercent, c.Store.Retention.CleanPercent = expired, clean
			c.Store.Retention.HoldUnread = false // Otherwise cleaning keeps room, and a full disk is no error.
		}})
		nodes, err := clusteradmin.ExtendedNodeInfos(t.Context(), r.console.Admin, admin.Target{})
		if err != nil || len(nodes) != 1 {
			t.Fatalf("%d nodes, %v", len(nodes), err)
		}
		return nodes[0].Table
	}
	for _, tt := range []struct {
		name   string
		table  map[string]string
		levels map[string]string // by disk usage; "": no problem
	}{
		{"RocketMQ", map[string]string{}, map[string]string{"0.74": "", "0.75": api.LevelWarning, "0.85": api.LevelError}},
		{"defaults", reported(75, 85), map[string]string{"0.74": "", "0.75": api.LevelWarning, "0.85": api.LevelError}},
		{"diskMaxUsedSpaceRatio=88", reported(88, 85), map[string]string{"0.84": "", "0.85": api.LevelError}},
		{"diskSpaceCleanForciblyRatio=60", reported(50, 60), map[string]string{"0.49": "", "0.50": api.LevelWarning, "0.60": api.LevelError}},
	} {
		for used, want := range tt.levels {
			n := node("a", 0, maps.Clone(tt.table))
			n.Table["commitLogDiskRatio"] = used
			var got string
			for _, p := range clusterops.Problems(&api.Call{Services: r.console.Services, Snap: &watch.Snapshot{Nodes: []clusteradmin.NodeInfo{n}}}) {
				if strings.HasPrefix(p.Text, "The disk of broker") {
					got = p.Level
				}
			}
			if got != want {
				t.Errorf("%s, with %s of the disk used: level %q, want %q", tt.name, used, got, want)
			}
		}
	}
}
