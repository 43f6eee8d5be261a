// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package console

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/clusteradmin"
	"github.com/goddard-mq/goddard/internal/testcluster"
)

func TestMissingBrokers(t *testing.T) {
	t.Parallel()
	dir, now := t.TempDir(), time.Now()
	k := openKnownBrokers(dir, slog.New(slog.DiscardHandler))
	node := func(name string, id int64, addr string) clusteradmin.NodeInfo {
		return clusteradmin.NodeInfo{Node: admin.Node{Broker: admin.Broker{Cluster: "c", Name: name, Addr: addr}, ID: id}, Table: map[string]string{}}
	}
	for i, step := range []struct {
		what    string
		nodes   []clusteradmin.NodeInfo
		after   time.Duration // since the step before
		missing string
		drained map[string]bool
	}{
		{"all run", []clusteradmin.NodeInfo{node("a", 0, "1"), node("a", 1, "2"), node("b", 0, "3")}, 0, "", nil},
		{"the master fails, and the slave becomes the master", []clusteradmin.NodeInfo{node("a", 0, "2"), node("b", 0, "3")}, time.Minute, "a at 1", nil},
		{"it starts again as a slave", []clusteradmin.NodeInfo{node("a", 0, "2"), node("a", 1, "1"), node("b", 0, "3")}, time.Minute, "", nil},
		{"the slave starts again with another address and id", []clusteradmin.NodeInfo{node("a", 0, "2"), node("a", 5, "4"), node("b", 0, "3")}, time.Minute, "", nil},
		{"another group fails", []clusteradmin.NodeInfo{node("a", 0, "2"), node("a", 5, "4")}, time.Minute, "b at 3", nil},
		{"a new group does not replace it", []clusteradmin.NodeInfo{node("a", 0, "2"), node("a", 5, "4"), node("c", 0, "3")}, time.Minute, "b at 3", nil},
		{"nobody says that it was removed", []clusteradmin.NodeInfo{node("a", 0, "2"), node("a", 5, "4"), node("c", 0, "3")}, missingFor, "", nil},
		{"a group is drained", []clusteradmin.NodeInfo{node("a", 0, "2"), node("a", 5, "4"), node("c", 0, "3")}, time.Minute, "", map[string]bool{"a": false, "c": true}},
		{"it does not respond while it stops", []clusteradmin.NodeInfo{node("a", 0, "2"), node("a", 5, "4"), node("c", 0, "3")}, time.Minute, "", map[string]bool{"a": false}},
		{"it was stopped", []clusteradmin.NodeInfo{node("a", 0, "2"), node("a", 5, "4")}, time.Minute, "", map[string]bool{"a": false}},
		{"it runs again", []clusteradmin.NodeInfo{node("a", 0, "2"), node("a", 5, "4"), node("c", 0, "3")}, time.Minute, "", map[string]bool{"a": false, "c": false}},
		{"all fail", nil, time.Minute, "a at 2, a slave 5 at 4, c at 3", nil},
	} {
		now = now.Add(step.after)
		if i%2 == 1 { // the console starts again
			k = openKnownBrokers(dir, slog.New(slog.DiscardHandler))
		}
		var missing []string
		for _, b := range k.update("c", step.nodes, step.drained, now) {
			if b.missing {
				missing = append(missing, b.title()+" at "+b.Address)
			}
		}
		slices.Sort(missing)
		if got := strings.Join(missing, ", "); got != step.missing {
			t.Errorf("%s: missing: %q, want %q", step.what, got, step.missing)
		}
	}
}

// A broker that was drained and stopped is not missing. One that was only made read-only is, because it has messages that were not consumed.
func TestDrainedBrokerIsStopped(t *testing.T) {
	t.Parallel()
	for _, unread := range []bool{false, true} {
		t.Run(fmt.Sprint("unread messages ", unread), func(t *testing.T) {
			t.Parallel()
			r := startWith(t, options{brokers: 2})
			r.must("POST", "/topics", map[string]any{"name": "jobs", "queues": 1}, nil)
			r.must("POST", "/groups", map[string]any{"name": "workers"}, nil)
			if unread {
				for range 4 { // some for each broker
					r.must("POST", "/topics/jobs/messages", map[string]any{"body": "x"}, nil)
				}
				r.must("PUT", "/groups/workers/offsets", map[string]any{"topic": "jobs", "to": "beginning"}, nil)
			}
			var o overviewPage
			eventually(t, "the console has both brokers", func() bool {
				r.must("GET", "/overview", nil, &o)
				return len(o.Brokers) == 2 && (!unread || o.Unread == 4)
			})
			removed := r.cluster.Brokers[1]
			if err := clusteradmin.SetBrokerWritable(t.Context(), r.console.admin, admin.Broker{Cluster: o.Cluster, Name: "broker-b", Addr: removed.Addr}, false); err != nil {
				t.Fatal(err)
			}
			eventually(t, "the console knows whether the broker is drained", func() bool {
				snaps, _ := r.console.watcher.snapshots(t.Context())
				drained, known := snaps[0].Drained["broker-b"]
				return known && drained == !unread
			})
			removed.Stop()
			eventually(t, "the broker is not registered", func() bool {
				r.must("GET", "/overview", nil, &o)
				return len(o.Brokers) == 1 || o.Brokers[1].Missing
			})
			if missing := len(o.Brokers) == 2; missing != unread {
				t.Errorf("the broker is shown as missing: %t, want %t", missing, unread)
			}
		})
	}
}

// After a start, the first rates are unknown, not 0.
func TestFirstRates(t *testing.T) {
	t.Parallel()
	c, now := counters{}, time.Now()
	for i, want := range []float64{0, 10, 10, 0} {
		broker, value := "a", int64(100+10*i)
		if i == 3 { // another broker joins with old messages
			broker, value = "b", 1_000_000
		}
		if rate := c.next("topic", broker, value, now.Add(time.Duration(i)*time.Second), time.Second); rate != want || c.rated("topic") != (i > 0) {
			t.Errorf("reading %d: rate %g, known: %t; want %g", i, rate, c.rated("topic"), want)
		}
	}
}

// Requests read a snapshot while the watcher makes the next one.
func TestSnapshotsDoNotChange(t *testing.T) {
	t.Parallel()
	r := startWith(t, options{interval: time.Hour})
	r.must("GET", "/overview", nil, nil)
	snaps, _ := r.console.watcher.snapshots(t.Context())
	ended, cancel := context.WithTimeout(t.Context(), 0)
	defer cancel()
	w := &clusterWatch{last: snaps[0]}
	if next := w.ask(ended, r.console.admin, snaps[0].Cluster, time.Hour, true); next == snaps[0] || len(next.Nodes) != 1 {
		t.Errorf("without a response in time, the next snapshot is %+v", next)
	}
}

// A frozen name server misses the deletion of a topic.
func TestDeletionNamesFrozenNameServer(t *testing.T) {
	t.Parallel()
	frozen := testcluster.StartFreezer(t)
	frozen.Freeze(func(int32) bool { return true })
	r := startWith(t, options{patience: time.Second, nameServers: []string{frozen.Addr}})
	var text string
	eventually(t, "a topic is created and deleted", func() bool { // on a busy machine, others may count as silent for a moment
		r.call("POST", "/topics", map[string]any{"name": "jobs", "queues": 1}, nil)
		var status int
		status, text = r.call("DELETE", "/topics/jobs", nil, nil)
		return status == 200
	})
	if !strings.Contains(text, "may list it until they are restarted: "+frozen.Addr) {
		t.Errorf("the response: %s", text)
	}
}
