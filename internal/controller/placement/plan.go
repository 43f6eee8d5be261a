// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package placement

import (
	"cmp"
	"slices"
)

// Server is a server that has replicas, or can get some.
type Server struct {
	ID   string
	Rack string
	Down bool // it keeps its replicas, and gets no further ones
}

// Cluster is the input of a plan.
type Cluster struct {
	Replicas int // of each group, if there are enough servers
	Servers  []Server
	// Groups has the ids of the servers of each group, the preferred master first. A new group has none. Replicas on a server that is not in
	// Servers are moved to others.
	Groups [][]string
}

// Repair returns the servers of each group, in the order of c.Groups. It adds the replicas that are missing and moves no others.
func Repair(c Cluster) [][]string {
	p := newPlan(c)
	for g := range p.groups {
		p.fill(g)
	}
	return p.result()
}

// Balance is like Repair, but also moves and removes replicas. Each group gets Replicas servers in as many racks as possible, and the loads
// are as equal as the racks allow. The groups that exist already are spread over all servers, so that a new server takes a part of the stored
// messages. The result is not changed by another call.
func Balance(c Cluster) [][]string {
	p := newPlan(c)
	var old, added []int
	for g, servers := range c.Groups {
		if len(servers) > 0 {
			old = append(old, g)
		} else {
			added = append(added, g)
		}
	}
	for _, g := range old {
		p.trim(g)
	}
	for _, g := range old {
		p.fill(g)
		p.separate(g)
	}
	p.level(old)
	for _, g := range added {
		p.fill(g)
	}
	p.level(append(added, old...))
	return p.result()
}

// plan is a plan in the making. Servers, racks and groups are numbered.
type plan struct {
	servers []Server
	want    int     // replicas of each group
	rack    []int   // by server
	load    []int   // by server
	groups  [][]int // servers by group
	before  [][]int // groups as they were
}

func newPlan(c Cluster) *plan {
	n := len(c.Servers)
	p := &plan{servers: c.Servers, want: min(c.Replicas, n), rack: make([]int, n), load: make([]int, n), groups: make([][]int, len(c.Groups))}
	index, racks := map[string]int{}, map[string]int{}
	for s, server := range c.Servers {
		if _, known := racks[server.Rack]; !known || server.Rack == "" {
			racks[server.Rack] = s
		}
		index[server.ID], p.rack[s] = s, racks[server.Rack]
	}
	for g, ids := range c.Groups {
		for _, id := range ids {
			if s, known := index[id]; known && !p.has(g, s) {
				p.add(g, s)
			}
		}
		p.before = append(p.before, slices.Clone(p.groups[g]))
	}
	return p
}

func (p *plan) has(g, s int) bool { return slices.Contains(p.groups[g], s) }

func (p *plan) add(g, s int) {
	p.groups[g] = append(p.groups[g], s)
	p.load[s]++
}

func (p *plan) remove(g, s int) {
	p.groups[g] = slices.DeleteFunc(p.groups[g], func(other int) bool { return other == s })
	p.load[s]--
}

// inRack returns how many replicas a group has in the rack of a server.
func (p *plan) inRack(g, s int) (n int) {
	for _, other := range p.groups[g] {
		if p.rack[other] == p.rack[s] {
			n++
		}
	}
	return n
}

// best returns the server that should get the next replica of a group, or -1.
func (p *plan) best(g int) int {
	// shared counts the groups that a server has in common with those of g. If it is low, the masters of a failed server go to many others.
	shared := make([]int, len(p.servers))
	for _, servers := range p.groups {
		if slices.ContainsFunc(servers, func(s int) bool { return p.has(g, s) }) {
			for _, s := range servers {
				shared[s]++
			}
		}
	}
	best := -1
	for s, server := range p.servers {
		if server.Down || p.has(g, s) {
			continue
		}
		if best < 0 || cmp.Or(p.inRack(g, s)-p.inRack(g, best), p.load[s]-p.load[best], shared[s]-shared[best]) < 0 {
			best = s
		}
	}
	return best
}

// worst returns the replica that a group should lose first. Of equal ones, the preferred master stays.
func (p *plan) worst(g int) int {
	worst := p.groups[g][0]
	for _, s := range p.groups[g] {
		if cmp.Or(p.inRack(g, s)-p.inRack(g, worst), p.load[s]-p.load[worst]) >= 0 {
			worst = s
		}
	}
	return worst
}

// fill adds the replicas that a group lacks.
func (p *plan) fill(g int) {
	for len(p.groups[g]) < p.want {
		s := p.best(g)
		if s < 0 {
			return
		}
		p.add(g, s)
	}
}

// trim removes the replicas that a group has too many.
func (p *plan) trim(g int) {
	for len(p.groups[g]) > p.want {
		p.remove(g, p.worst(g))
	}
}

// separate moves replicas of a group that share a rack to racks that have fewer.
func (p *plan) separate(g int) {
	for len(p.groups[g]) > 1 {
		from := p.worst(g)
		if p.inRack(g, from) < 2 {
			return
		}
		to := p.best(g)
		if to < 0 || p.inRack(g, from)-p.inRack(g, to) < 2 {
			return
		}
		p.remove(g, from)
		p.add(g, to)
	}
}

// level moves replicas of some groups until no server can give one to a server that has at least two fewer. Each move lowers the sum of the
// squares of the loads, so this ends.
func (p *plan) level(groups []int) {
	order := make([]int, len(p.servers))
	for s := range order {
		order[s] = s
	}
	for moved := true; moved; {
		slices.SortFunc(order, func(a, b int) int { return cmp.Or(p.load[a]-p.load[b], a-b) })
		moved = false
		for i := len(order) - 1; i > 0 && !moved; i-- {
			moved = p.moveReplicaFrom(order[i], order, groups)
		}
	}
}

// moveReplicaFrom moves one replica of a server to the first possible one of others, which are sorted by load. It reports whether there is one.
func (p *plan) moveReplicaFrom(from int, others, groups []int) bool {
	var own []int
	for _, g := range groups {
		if p.has(g, from) {
			own = append(own, g)
		}
	}
	for _, to := range others {
		if p.load[from]-p.load[to] < 2 {
			break
		}
		chosen := -1
		for _, g := range own {
			if p.mayMove(g, from, to) && (chosen < 0 || p.cost(g, from, to) < p.cost(chosen, from, to)) {
				chosen = g
			}
		}
		if chosen >= 0 {
			p.remove(chosen, from)
			p.add(chosen, to)
			return true
		}
	}
	return false
}

// mayMove reports whether a replica can move to a server so that its group is in no fewer racks.
func (p *plan) mayMove(g, from, to int) bool {
	return !p.servers[to].Down && !p.has(g, to) && (p.rack[from] == p.rack[to] || p.inRack(g, to) < p.inRack(g, from))
}

// cost ranks the moves between two servers. A replica that exists only in this plan is the cheapest, and a preferred master the most
// expensive. Groups that have few moves come first, because the moves of one group are made one after the other.
func (p *plan) cost(g, from, to int) int {
	before := p.before[g]
	if !slices.Contains(before, from) || slices.Contains(before, to) {
		return 0
	}
	cost := 1
	if before[0] == from {
		cost++
	}
	for _, s := range p.groups[g] {
		if !slices.Contains(before, s) {
			cost += 2
		}
	}
	return cost
}

func (p *plan) result() [][]string {
	p.spreadMasters()
	groups := make([][]string, len(p.groups))
	for g, servers := range p.groups {
		for _, s := range servers {
			groups[g] = append(groups[g], p.servers[s].ID)
		}
	}
	return groups
}
