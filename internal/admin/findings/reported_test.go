// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package findings

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/admin/clusteradmin"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

func reporting(name string, id int64, addr string, faults ...protocol.Fault) clusteradmin.NodeInfo {
	return clusteradmin.NodeInfo{Name: name, ID: id, Addr: addr, Table: map[string]string{}, Faults: faults}
}

func linesOf(list []Finding) (lines []string) {
	for _, f := range list {
		lines = append(lines, fmt.Sprintf("%s %s %s %s: %s (%s)", f.Severity, f.Kind, f.Scope, f.Subject, f.Cause, f.Command))
	}
	return lines
}

func TestReportedFaultsBecomeFindings(t *testing.T) {
	t.Parallel()
	about := func(scope protocol.FaultScope) protocol.Fault {
		cause := protocol.Say("%s needs '%s'", protocol.TheReporter, protocol.TheCommand)
		return protocol.Fault{Kind: "new", Severity: Warning, Scope: scope, Topic: "orders", Cause: cause, Command: "fix " + protocol.TheReporter}
	}
	onOneServer := &clusteradmin.ClusterState{}
	onOneServer.Groups = []protocol.GroupState{
		{Brokers: []protocol.BrokerState{{Addr: "mq1:1", Server: "mq1"}, {Addr: "mq1:2", Server: "mq1"}, {Addr: "mq1:3", Server: "mq1"}}},
	}
	for _, row := range []struct {
		situation string
		nodes     []clusteradmin.NodeInfo
		state     *clusteradmin.ClusterState
		want      string
	}{
		{
			situation: "a master",
			nodes:     []clusteradmin.NodeInfo{reporting("a", 0, "mq1:1", about(protocol.AboutBroker))},
			want:      "warning new broker mq1:1: a needs 'fix a' (goddard fix a)",
		},
		{
			situation: "a slave, and a scope of a later release",
			nodes:     []clusteradmin.NodeInfo{reporting("a", 2, "mq1:1", about("link"))},
			want:      "warning new broker mq1:1: a slave 2 needs 'fix mq1:1' (goddard fix mq1:1)",
		},
		{
			situation: "a broker group",
			nodes:     []clusteradmin.NodeInfo{reporting("a", 0, "mq1:1", about(protocol.AboutBrokerGroup))},
			want:      "warning new cluster a: a needs 'fix a' (goddard fix a)",
		},
		{
			situation: "a topic",
			nodes:     []clusteradmin.NodeInfo{reporting("a", 0, "mq1:1", about(protocol.AboutTopic))},
			want:      "warning new topic orders: a needs 'fix a' (goddard fix a)",
		},
		{
			situation: "the disk of one broker",
			nodes:     []clusteradmin.NodeInfo{reporting("a", 0, "mq1:1", about(protocol.AboutDisk))},
			want:      "warning new broker mq1:1: broker a needs 'fix a' (goddard fix a)",
		},
		{
			situation: "two of three brokers report their disk",
			nodes: []clusteradmin.NodeInfo{
				reporting("a", 0, "mq1:1"),
				reporting("b", 0, "mq1:2", about(protocol.AboutDisk)),
				reporting("c", 0, "mq1:3", about(protocol.AboutDisk)),
			},
			state: onOneServer,
			want:  "warning new broker mq1:1: server mq1 needs 'fix b' (goddard fix b)",
		},
	} {
		if got := linesOf(Judge(&Facts{Nodes: row.nodes, State: row.state})); !slices.Equal(got, []string{row.want}) {
			t.Errorf("%s: got %q, want %q", row.situation, got, row.want)
		}
	}
}

func TestReportedFaultHasItsGraceAndIsTranslated(t *testing.T) {
	t.Parallel()
	fault := protocol.Fault{Kind: "new", Severity: Warning, Cause: protocol.Say("%s is ill", protocol.TheReporter), GraceMs: 60_000}
	facts := &Facts{Nodes: []clusteradmin.NodeInfo{reporting("a", 1, "mq1:1", fault)}}
	now := time.Now()
	young := Date(Judge(facts), nil, true, now)
	h, _ := History{}.Observe(young, false, now)
	old := Date(Judge(facts), h, true, now.Add(time.Minute))
	if young[0].Severity != Notice || old[0].Severity != Warning {
		t.Errorf("the severity is %s at first, and %s after the grace", young[0].Severity, old[0].Severity)
	}
	if next, _ := h.Observe(Date(Judge(facts), h, true, now), false, now); !slices.Equal(next, h) {
		t.Errorf("the same fault has changed the history from %+v to %+v", h, next)
	}
	words := strings.NewReplacer("slave", "SLAVE", "ill", "ILL")
	translated := Translate(old, func(format string, args ...any) string { return fmt.Sprintf(words.Replace(format), args...) })
	if translated[0].Cause != "a SLAVE 1 is ILL" || old[0].Cause != "a slave 1 is ill" {
		t.Errorf("the cause is %q, and its translation %q", old[0].Cause, translated[0].Cause)
	}
}

// The keys are spelt out, because they are those of the release.
func TestErrorsOfABrokerWithoutFaults(t *testing.T) {
	t.Parallel()
	for key, row := range map[string]struct {
		value string
		want  Kind
	}{
		"sendRefusal":        {"the disk is full", SendsRefused},
		"refusedTopics":      {"orders", TopicRefused},
		"lostMessages":       {`[{"topic":"orders","cause":"damage","messages":7}]`, MessagesLost},
		"divergedFromMaster": {"it has other messages", ReplicaBehind},
	} {
		n := reporting("a", 0, "mq1:1")
		n.Table[key] = row.value
		if list := Judge(&Facts{Nodes: []clusteradmin.NodeInfo{n}}); len(list) != 1 || list[0].Kind != row.want || list[0].Severity != Error {
			t.Errorf("%s: got %q", key, linesOf(list))
		}
	}
}
