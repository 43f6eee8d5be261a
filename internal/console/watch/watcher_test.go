// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package watch

import (
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/clusteradmin"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Brokers report the rates of all topics, however many there are.
func TestRatesOfTopicsWithoutGroups(t *testing.T) {
	t.Parallel()
	s := &Snapshot{
		Nodes: []clusteradmin.NodeInfo{
			node("a", 0, map[string]string{protocol.TopicRatesKey: "inventory:7.5 orders:3 "}),
			node("b", 0, map[string]string{protocol.TopicRatesKey: "inventory:2.5 "}),
		},
		Topics: []string{"idle", "inventory", "orders"}, TopicRate: map[string]float64{"orders": 4},
	}
	(&ClusterWatch{ends: counters{}}).otherTopics(t.Context(), nil, s)
	for topic, want := range map[string]float64{"idle": 0, "inventory": 10, "orders": 4} {
		if got := s.TopicRate[topic]; got != want {
			t.Errorf("%s: %v messages per second, want %v", topic, got, want)
		}
	}
}

func TestRefusedMessagesAreReported(t *testing.T) {
	t.Parallel()
	w := &ClusterWatch{Interval: time.Second, refused: counters{}}
	now := time.Now()
	for i, tt := range []struct {
		count string
		last  time.Time
	}{{"5", time.Time{}}, {"5", time.Time{}}, {"8", now.Add(2 * time.Second)}, {"8", now.Add(2 * time.Second)}, {"0", now.Add(2 * time.Second)}} { // 0: after a restart
		s := &Snapshot{At: now.Add(time.Duration(i) * time.Second), Nodes: []clusteradmin.NodeInfo{node("a", 0, map[string]string{"putMessageFailedTimes": tt.count})}}
		w.setRefused(s)
		w.Last = s
		if got := s.Refused["a"].Last; !got.Equal(tt.last) {
			t.Errorf("after reading %d, the last refusal was at %v, want %v", i, got, tt.last)
		}
	}
}

func node(name string, id int64, table map[string]string) clusteradmin.NodeInfo {
	return clusteradmin.NodeInfo{Node: admin.Node{Broker: admin.Broker{Name: name, Addr: name}, ID: id}, Table: table}
}
