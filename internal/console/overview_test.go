// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package console

import (
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/clusteradmin"
	"github.com/goddard-mq/goddard/internal/broker"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// The overview names a group that falls further behind, with the reason that its page shows. The console observes only
// Java brokers itself.
func TestReasonOfSlowGroups(t *testing.T) {
	t.Parallel()
	r := start(t)
	c := &call{Console: r.console}
	nodes := []clusteradmin.NodeInfo{
		node("java", 0, map[string]string{}),
		node("goddard", 0, map[string]string{protocol.GoddardVersionKey: "1.1.0"}),
	}
	var trends javaTrends
	for second := int64(0); second <= 120; second += 10 {
		c.snap = &snapshot{At: time.Unix(second, 0), Nodes: nodes}
		slow := protocol.OffsetWrapper{BrokerOffset: 30 * second, ConsumerOffset: 3 * second}
		trends = trends.observe(c.snap, map[string]map[protocol.MessageQueue]protocol.OffsetWrapper{
			"slow": {{Topic: "orders", BrokerName: "java"}: slow, {Topic: "orders", BrokerName: "goddard"}: slow},
		})
	}
	if len(c.snap.Faults) != 1 {
		t.Errorf("faults: %+v, want one", c.snap.Faults)
	}
	want := "Group slow: The group falls behind in topic orders at java. " +
		"Messages arrive faster than they are consumed: 30 per second in, 3 out."
	if got := c.problems(); !slices.ContainsFunc(got, func(p problem) bool { return strings.HasPrefix(p.Text, want) && p.Path == "/groups/slow" }) {
		t.Errorf("problems: %v, want one with %q", got, want)
	}
}

func TestStacksOfHandlersComeFirst(t *testing.T) {
	t.Parallel()
	const idle, timer = "ConsumeMessageThread_1 TID: 7 STATE: WAITING\nsun.misc.Unsafe.park(Native Method)", "goroutine 1 [select]:\nmain.main()"
	const java, golang = "ConsumeMessageThread_2 TID: 8 STATE: RUNNABLE\norg.apache.rocketmq.client.impl.consumer.ConsumeMessageConcurrentlyService$ConsumeRequest.run(ConsumeMessageConcurrentlyService.java:402)",
		"goroutine 9 [sleep]:\ngithub.com/goddard-mq/goddard/client.(*Consumer).call(0x1)"
	want := strings.Join([]string{java, golang, idle, timer}, "\n\n")
	if got := handlersFirst(strings.Join([]string{idle, java, timer, golang}, "\n\n") + "\n\n"); got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
	if got := handlersFirst(""); got != "" {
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
	var page overviewPage
	want := "Groups whose consumption is stopped in their settings: 1 (billing)."
	if r.must("GET", "/overview", nil, &page); !slices.ContainsFunc(page.Problems, func(p problem) bool { return p.Text == want && p.Path == "/groups/billing" }) {
		t.Errorf("the overview has the problems %+v, want %q", page.Problems, want)
	}
	if text := r.page("/"); !strings.Contains(text, "messages exist only once: broker-a") {
		t.Errorf("the overview with a problem does not name the broker without a replica:\n%s", text)
	}
	var list groupList
	if r.must("GET", "/groups?state=faulty", nil, &list); len(list.Groups) != 1 || list.Groups[0].Name != "billing" || !list.Groups[0].Stopped {
		t.Errorf("groups with faults: %+v, want billing", list.Groups)
	}
	r.must("PUT", "/groups/billing", map[string]any{"enabled": "true"}, nil)
	if r.must("GET", "/groups?state=faulty", nil, &list); len(list.Groups) != 0 {
		t.Errorf("groups with faults after billing was started again: %+v", list.Groups)
	}
}

func node(name string, id int64, table map[string]string) clusteradmin.NodeInfo {
	return clusteradmin.NodeInfo{Node: admin.Node{Broker: admin.Broker{Name: name, Addr: name}, ID: id}, Table: table}
}

// Brokers report the rates of all topics, however many there are.
func TestRatesOfTopicsWithoutGroups(t *testing.T) {
	t.Parallel()
	s := &snapshot{
		Nodes: []clusteradmin.NodeInfo{
			node("a", 0, map[string]string{protocol.TopicRatesKey: "inventory:7.5 orders:3 "}),
			node("b", 0, map[string]string{protocol.TopicRatesKey: "inventory:2.5 "}),
		},
		Topics: []string{"idle", "inventory", "orders"}, TopicRate: map[string]float64{"orders": 4},
	}
	(&clusterWatch{ends: counters{}}).otherTopics(t.Context(), nil, s)
	for topic, want := range map[string]float64{"idle": 0, "inventory": 10, "orders": 4} {
		if got := s.TopicRate[topic]; got != want {
			t.Errorf("%s: %v messages per second, want %v", topic, got, want)
		}
	}
}

func TestRefusedMessagesAreReported(t *testing.T) {
	t.Parallel()
	w := &clusterWatch{interval: time.Second, refused: counters{}}
	now := time.Now()
	for i, tt := range []struct {
		count string
		last  time.Time
	}{{"5", time.Time{}}, {"5", time.Time{}}, {"8", now.Add(2 * time.Second)}, {"8", now.Add(2 * time.Second)}, {"0", now.Add(2 * time.Second)}} { // 0: after a restart
		s := &snapshot{At: now.Add(time.Duration(i) * time.Second), Nodes: []clusteradmin.NodeInfo{node("a", 0, map[string]string{"putMessageFailedTimes": tt.count})}}
		w.setRefused(s)
		w.last = s
		if got := s.Refused["a"].Last; !got.Equal(tt.last) {
			t.Errorf("after reading %d, the last refusal was at %v, want %v", i, got, tt.last)
		}
	}
}

func TestMastersWithoutReplica(t *testing.T) {
	t.Parallel()
	s := &snapshot{Nodes: []clusteradmin.NodeInfo{node("a", 0, nil), node("a", 1, nil), node("b", 0, nil)}}
	if got := s.single(); !slices.Equal(got, []string{"b"}) {
		t.Errorf("without a replica: %v, want b", got)
	}
}

func TestRefusalIsNoAbsentBroker(t *testing.T) {
	t.Parallel()
	r := start(t)
	for _, refused := range []bool{false, true} {
		n := node("a", 0, nil)
		n.Table, n.Refused = nil, refused
		problems := (&call{Console: r.console, snap: &snapshot{Nodes: []clusteradmin.NodeInfo{n}}}).problems()
		has := func(text string) bool {
			return slices.ContainsFunc(problems, func(p problem) bool { return strings.Contains(p.Text, text) })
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
		}})
		nodes, err := clusteradmin.ExtendedNodeInfos(t.Context(), r.console.admin, admin.Target{})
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
		{"RocketMQ", map[string]string{}, map[string]string{"0.74": "", "0.75": levelWarning, "0.85": levelError}},
		{"defaults", reported(75, 85), map[string]string{"0.74": "", "0.75": levelWarning, "0.85": levelError}},
		{"diskMaxUsedSpaceRatio=88", reported(88, 85), map[string]string{"0.84": "", "0.85": levelError}},
		{"diskSpaceCleanForciblyRatio=60", reported(50, 60), map[string]string{"0.49": "", "0.50": levelWarning, "0.60": levelError}},
	} {
		for used, want := range tt.levels {
			n := node("a", 0, maps.Clone(tt.table))
			n.Table["commitLogDiskRatio"] = used
			var got string
			for _, p := range (&call{Console: r.console, snap: &snapshot{Nodes: []clusteradmin.NodeInfo{n}}}).problems() {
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
