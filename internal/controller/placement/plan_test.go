// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package placement

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// servers returns n servers, which are in a number of racks in turn. With 0, they have none.
func servers(n, racks int) []Server {
	all := make([]Server, n)
	for i := range all {
		if all[i].ID = fmt.Sprint("s", i); racks > 0 {
			all[i].Rack = fmt.Sprint("r", i%racks)
		}
	}
	return all
}

// counts returns the numbers of replicas and of preferred masters of each server.
func counts(c Cluster, groups [][]string) (replicas, masters []int) {
	for _, s := range c.Servers {
		r, m := 0, 0
		for _, g := range groups {
			if i := slices.Index(g, s.ID); i >= 0 {
				r, m = r+1, m+1-min(i, 1)
			}
		}
		replicas, masters = append(replicas, r), append(masters, m)
	}
	return replicas, masters
}

// copies returns how many replicas of groups that existed before are on other servers afterwards.
func copies(before, after [][]string) (n int) {
	for g, old := range before {
		for _, s := range after[g] {
			if len(old) > 0 && !slices.Contains(old, s) {
				n++
			}
		}
	}
	return n
}

// checkBalanced checks what Balance promises for any cluster whose servers all run.
func checkBalanced(t *testing.T, c Cluster, groups [][]string) {
	t.Helper()
	rackOf, size := map[string]string{}, map[string]int{}
	for _, s := range c.Servers {
		if rackOf[s.ID] = s.Rack; s.Rack == "" {
			rackOf[s.ID] = s.ID
		}
		size[rackOf[s.ID]]++
	}
	for i, g := range groups {
		if distinct := slices.Compact(slices.Sorted(slices.Values(g))); len(g) != min(c.Replicas, len(c.Servers)) || len(distinct) != len(g) {
			t.Fatalf("group %d is on %v", i, g)
		}
		used, most := map[string]int{}, 0
		for _, s := range g {
			if rackOf[s] == "" {
				t.Fatalf("group %d is on %s, which is not in the cluster", i, s)
			}
			used[rackOf[s]]++
			most = max(most, used[rackOf[s]])
		}
		for rack := range size {
			if used[rack] < size[rack] && most-used[rack] > 1 {
				t.Fatalf("group %d has %d replicas in one rack, and %d in rack %s", i, most, used[rack], rack)
			}
		}
	}
	load, _ := counts(c, groups)
	for i, a := range c.Servers {
		for j, b := range c.Servers {
			if a.Rack == b.Rack && load[i]-load[j] > 1 {
				t.Fatalf("%s has %d replicas, %s in the same rack %d", a.ID, load[i], b.ID, load[j])
			}
		}
	}
	c.Groups = groups
	if diff := cmp.Diff(groups, Balance(c)); diff != "" {
		t.Fatalf("a second plan differs: %s", diff)
	}
}

func TestGrowingCluster(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		name                   string
		racks                  int
		before, groupsBefore   int
		after, groupsAfter     int
		wantLoad, wantMasters  int // of every server
		wantCopies, mostCopies int
	}{
		{"new cluster of six", 0, 0, 0, 6, 6, 3, 1, 0, 0},
		{"three to six", 0, 3, 3, 6, 6, 3, 1, 3, 3},
		{"three to six in three racks", 3, 3, 3, 6, 6, 3, 1, 3, 3},
		{"new cluster of 100", 0, 0, 0, 100, 300, 9, 3, 0, 0},
		{"new cluster of 100 in five racks", 5, 0, 0, 100, 300, 9, 3, 0, 0},
		{"90 to 100: only the share of the new servers is copied", 10, 90, 300, 100, 300, 9, 3, 90, 90},
		{"100 to 90: little more than what the others had", 10, 100, 300, 90, 300, 10, 0, 90, 95},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			old := Balance(Cluster{Replicas: 3, Servers: servers(tt.before, tt.racks), Groups: make([][]string, tt.groupsBefore)})
			c := Cluster{Replicas: 3, Servers: servers(tt.after, tt.racks), Groups: append(old, make([][]string, tt.groupsAfter-len(old))...)}
			groups := Balance(c)
			checkBalanced(t, c, groups)
			load, masters := counts(c, groups)
			if slices.Min(load) != tt.wantLoad || slices.Max(load) != tt.wantLoad {
				t.Errorf("replicas of the servers: %v, want %d each", load, tt.wantLoad)
			}
			if slices.Max(masters)-slices.Min(masters) > 1 || slices.Min(masters) < tt.wantMasters {
				t.Errorf("masters of the servers: %v", masters)
			}
			if n := copies(c.Groups, groups); n < tt.wantCopies || n > tt.mostCopies {
				t.Errorf("%d replicas are copied, want %d to %d", n, tt.wantCopies, tt.mostCopies)
			}
		})
	}
}

func TestRandomClusters(t *testing.T) {
	t.Parallel()
	for seed := range uint64(500) {
		rng := rand.New(rand.NewPCG(seed, 1))
		all := servers(1+rng.IntN(14), 0)
		for i := range all {
			all[i].Rack = []string{"", "a", "a", "b", "c", "d"}[rng.IntN(1+int(seed%6))]
		}
		c := Cluster{Replicas: 1 + rng.IntN(5), Servers: all[:1+rng.IntN(len(all))], Groups: make([][]string, rng.IntN(20))}
		for g := range c.Groups {
			for _, s := range rng.Perm(len(all))[:rng.IntN(min(len(all), 6)+1)] {
				c.Groups[g] = append(c.Groups[g], all[s].ID)
			}
		}
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			checkBalanced(t, c, Balance(c))
			for g, repaired := range Repair(c) {
				if len(repaired) < min(c.Replicas, len(c.Servers)) {
					t.Errorf("group %d is on %v after a repair", g, repaired)
				}
				for _, s := range c.Servers {
					if slices.Contains(c.Groups[g], s.ID) && !slices.Contains(repaired, s.ID) {
						t.Errorf("a repair has moved group %d from %s", g, s.ID)
					}
				}
			}
		})
	}
}

func TestServerThatIsDownKeepsItsReplicasAndGetsNone(t *testing.T) {
	t.Parallel()
	c := Cluster{Replicas: 2, Servers: []Server{{ID: "a"}, {ID: "down", Down: true}, {ID: "b"}}, Groups: [][]string{{"a", "gone"}, {"down", "gone"}, {"b", "a"}}}
	want := [][]string{{"a", "b"}, {"down", "a"}, {"b", "a"}}
	if diff := cmp.Diff(want, Repair(c)); diff != "" {
		t.Error(diff)
	}
}

func TestMastersArePassedAlongAChain(t *testing.T) {
	t.Parallel()
	c := Cluster{Replicas: 2, Servers: servers(3, 0), Groups: [][]string{{"s0", "s1"}, {"s0", "s1"}, {"s1", "s2"}}}
	if _, masters := counts(c, Repair(c)); !slices.Equal(masters, []int{1, 1, 1}) {
		t.Errorf("masters of the servers: %v", masters)
	}
}
