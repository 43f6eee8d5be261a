// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package watch

import (
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/clusteradmin"
)

func TestMissingBrokers(t *testing.T) {
	t.Parallel()
	dir, now := t.TempDir(), time.Now()
	k := OpenKnownBrokers(dir, slog.New(slog.DiscardHandler))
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
			k = OpenKnownBrokers(dir, slog.New(slog.DiscardHandler))
		}
		var missing []string
		for _, b := range k.update("c", step.nodes, step.drained, now) {
			if b.Missing {
				missing = append(missing, b.Title()+" at "+b.Address)
			}
		}
		slices.Sort(missing)
		if got := strings.Join(missing, ", "); got != step.missing {
			t.Errorf("%s: missing: %q, want %q", step.what, got, step.missing)
		}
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
