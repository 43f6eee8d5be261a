// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package controller

import (
	"cmp"
	"slices"
	"strings"

	"github.com/goddard-mq/goddard/internal/controller/placement"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// planning makes the next placement. It does not change the state.
type planning struct {
	state   *State
	reports map[string]protocol.ServerReport // of the servers that respond, by id
	Layout
}

func newPlanning(s *State, reports map[string]protocol.ServerReport) *planning {
	p := &planning{state: s, reports: reports, Placement: &Placement{Rate: DefaultRate}, Replaced: map[string]string{}}
	if s.Placement != nil {
		p.Placement = s.Placement.Clone()
	}
	p.updateServers()
	return p
}

func (p *planning) responds(id string) bool {
	_, ok := p.reports[id]
	return ok
}

// node returns the Node with an id, or nil.
func (s *State) node(id string) *Node {
	if i := slices.IndexFunc(s.Nodes, func(n Node) bool { return nodeName(n.ID) == id }); i >= 0 {
		return &s.Nodes[i]
	}
	return nil
}

// updateServers adds the servers that have joined, with the groups that they had under another id, and forgets those that have left.
func (p *planning) updateServers() {
	next, nodes, addrs := p.Placement, map[string]bool{}, map[string]bool{}
	for _, n := range p.state.Nodes {
		nodes[nodeName(n.ID)], addrs[n.Addr] = true, true
	}
	owners := map[string]string{} // servers by the instances of their brokers
	for _, g := range p.state.Groups {
		for _, r := range g.Replicas {
			owners[r.Instance] = r.Server
		}
	}
	for _, n := range p.state.Nodes {
		id := nodeName(n.ID)
		report, responds := p.reports[id]
		if next.server(id) == nil {
			if report.Group != protocol.AnyGroup && report.Group != p.state.DefaultGroup {
				continue
			}
			next.Servers = append(next.Servers, PlacedServer{ID: id})
		}
		if next.server(id).Addr = n.Addr; !responds {
			continue
		}
		next.server(id).Rack = report.Rack
		var former []string
		for instance := range strings.FieldsFuncSeq(report.Stores, func(r rune) bool { return r == ',' }) {
			former = append(former, owners[instance])
		}
		for _, s := range next.Servers {
			if s.Addr == n.Addr && !nodes[s.ID] {
				former = append(former, s.ID)
			}
		}
		for _, old := range former {
			if s := next.server(old); s != nil && !p.responds(old) {
				next.server(id).Leaving = next.server(id).Leaving || s.Leaving && next.uses(old)
				next.replace(old, id)
				p.Replaced[old] = id
			}
		}
	}
	next.Servers = slices.DeleteFunc(next.Servers, func(s PlacedServer) bool { return !nodes[s.ID] && !next.uses(s.ID) })
	for i, s := range next.Servers {
		// One that has lost its disk was removed, too. Its successor at the same address takes its groups when it has reported.
		if !nodes[s.ID] && !addrs[s.Addr] && slices.ContainsFunc(p.state.Removed, func(id uint64) bool { return nodeName(id) == s.ID }) {
			next.Servers[i].Leaving = true
		}
	}
}

// staying returns the servers that are not leaving.
func (p *planning) staying() (servers []placement.Server) {
	for _, s := range p.Placement.Servers {
		if !s.Leaving {
			servers = append(servers, placement.Server{ID: s.ID, Rack: s.Rack, Down: !p.responds(s.ID)})
		}
	}
	return servers
}

// plan sets the targets with a function of package placement. A group that has no servers yet begins on all of its target.
func (p *planning) plan(planner func(placement.Cluster) [][]string) {
	c := placement.Cluster{Replicas: p.Placement.Replicas, Servers: p.staying()}
	for _, g := range p.Placement.Groups {
		c.Groups = append(c.Groups, g.Target)
	}
	for i, target := range planner(c) {
		g := &p.Placement.Groups[i]
		if len(target) > 0 { // otherwise no other server responds
			g.Target = target
		}
		if len(g.Hosts) == 0 {
			g.Hosts = slices.Clone(target)
		}
	}
}

// repair plans the replicas that groups lack, or have on leaving servers.
func (p *planning) repair() {
	staying := map[string]bool{}
	for _, s := range p.staying() {
		staying[s.ID] = true
	}
	if slices.ContainsFunc(p.Placement.Groups, func(g PlacedGroup) bool {
		return len(g.Target) < min(p.Placement.Replicas, len(staying)) || slices.ContainsFunc(g.Target, func(id string) bool { return !staying[id] })
	}) {
		p.plan(placement.Repair)
	}
}

// addGroups adds groups until there are n, or one for each server if n is 0.
func (p *planning) addGroups(n int, isNew bool) {
	next := p.Placement
	n = cmp.Or(n, min(len(p.staying()), MostPlacedGroups(next.Replicas)))
	for ; len(next.Groups) < n; next.NextNumber++ {
		if name := p.state.groupName(next.NextNumber); p.state.Group(name) == nil && next.Group(name) == nil { // a server may have a group of its own
			next.Groups = append(next.Groups, PlacedGroup{Name: name, Number: next.NextNumber, New: isNew})
		}
	}
}

// found places the first groups. Those that have messages already begin on the servers that have them.
func (p *planning) found() {
	next := p.Placement
	possible := p.state.possibleGroups()
	for _, g := range p.state.Groups {
		number := slices.Index(possible, g.Name)
		hosts := slices.DeleteFunc(slices.Compact(slices.Sorted(slices.Values(append([]string{g.Origin}, g.Holders...)))), func(id string) bool {
			return id == "" || p.responds(id) && next.server(id) == nil // it has a group of its own
		})
		if !isPlacedName(g.Name) || len(hosts) == 0 || len(next.Groups) == MaxPlacedGroups {
			continue
		}
		for _, id := range hosts {
			if next.server(id) == nil { // it has not joined yet
				next.Servers = append(next.Servers, PlacedServer{ID: id})
			}
		}
		next.Groups = append(next.Groups, PlacedGroup{Name: g.Name, Number: number, Hosts: hosts, Target: slices.Clone(hosts)})
		next.NextNumber = max(next.NextNumber, number+1)
	}
	// Groups with custom names follow the others. Number 0 is reserved for the default group.
	for i := range next.Groups {
		if g := &next.Groups[i]; g.Number < 0 {
			g.Number = max(next.NextNumber, 1)
			next.NextNumber = g.Number + 1
		}
	}
	slices.SortFunc(next.Groups, func(a, b PlacedGroup) int { return a.Number - b.Number })
	p.addGroups(next.Founding.Groups, len(next.Groups) > 0)
	p.plan(placement.Repair)
	next.Founding = nil
}

// addHolder lets a server run the groups of which it has messages, if they have had no master yet. Their first election waits for it.
func (p *planning) addHolder(id string, groups []string) {
	for _, name := range groups {
		placed, g := p.Placement.Group(name), p.state.Group(name)
		if placed != nil && (g == nil || g.Epoch == 0) && p.Placement.server(id) != nil && !slices.Contains(placed.Hosts, id) {
			placed.Hosts = append(placed.Hosts, id)
		}
	}
}

// adopt begins the placement of a cluster in which every server has every group.
func (p *planning) adopt() {
	next := p.Placement
	for number, name := range p.state.ServerGroups() {
		if next.NextNumber = number + 1; p.state.Mirror.Forgot(name) {
			continue
		}
		placed := PlacedGroup{Name: name, Number: number}
		for _, s := range next.Servers {
			placed.Hosts = append(placed.Hosts, s.ID)
		}
		if g := p.state.Group(name); g != nil && g.Master != 0 {
			if i := slices.Index(placed.Hosts, g.Replica(g.Master).Server); i > 0 {
				placed.Hosts[0], placed.Hosts[i] = placed.Hosts[i], placed.Hosts[0]
			}
		}
		placed.Target = slices.Clone(placed.Hosts)
		next.Groups = append(next.Groups, placed)
	}
}

func refusal(format string, args ...any) error {
	return protocol.Errorf(protocol.ControllerInvalidRequest, format, args...)
}

// change makes the placement that a request asks for.
func (p *planning) change(q *protocol.ChangePlacementRequest) error {
	next := p.Placement
	defer func() {
		if !slices.ContainsFunc(next.Groups, func(g PlacedGroup) bool { return g.New }) {
			next.Keep = nil
		}
	}()
	switch {
	case p.state.Mirror.Follows():
		return refusal("this cluster is a mirror, and every server has every group until 'goddard mirror promote'")
	case p.state.Placement == nil && (q.Action != protocol.PlacementRebalance || q.Replicas == 0):
		return refusal("in this cluster, every server has every group: 'goddard cluster rebalance --replicas 3' puts each group on three servers instead")
	case next.Founding != nil:
		return refusal("the cluster is being created: repeat the command when its servers are ready")
	case q.Rate != nil && *q.Rate != 0 && *q.Rate < MinRate:
		return refusal("a rate of %d bytes per second is too low: want at least %d, or 0 for no limit", *q.Rate, MinRate)
	case q.Rate != nil:
		next.Rate = *q.Rate
	}
	switch q.Action {
	case protocol.PlacementRebalance:
		keep := slices.Concat(next.Keep, strings.FieldsFunc(q.Keep, func(r rune) bool { return r == ',' }))
		slices.Sort(keep)
		if next.Keep = slices.Compact(keep); len(strings.Join(next.Keep, ",")) > maxKeep {
			return refusal("the names of the topics to keep have more than %d KiB: mark such topics with 'goddard topic update --order'", maxKeep>>10)
		}
		return p.rebalance(int(q.Replicas), int(q.Groups))
	case protocol.PlacementEmpty:
		return p.empty(q.Server)
	case protocol.PlacementRemoveGroup:
		return p.removeGroup(q.Group)
	case protocol.PlacementCancel:
		p.cancel()
	case protocol.PlacementExpanded:
		if g := next.Group(q.Group); g != nil {
			g.New = false
		}
	default:
		return refusal("action %.100q is unknown: use the version of Goddard that the servers have", q.Action)
	}
	return nil
}

func (p *planning) rebalance(replicas, groups int) error {
	next := p.Placement
	if replicas < 0 || replicas > MaxPlacedReplicas {
		return refusal("%d replicas: want a number from 1 to %d", replicas, MaxPlacedReplicas)
	}
	next.Replicas = cmp.Or(replicas, next.Replicas)
	for i, s := range next.Servers {
		if p.state.node(s.ID) == nil { // it has not returned after Recover
			next.Servers[i].Leaving = true
		} else if !s.Leaving && !p.responds(s.ID) {
			return errSilent(s.Addr)
		}
	}
	if len(p.staying()) == 0 {
		return refusal("the cluster has no server with a broker of group %s", p.state.DefaultGroup)
	}
	if p.state.Placement == nil {
		if i := slices.IndexFunc(p.state.Nodes, func(n Node) bool { return !p.responds(nodeName(n.ID)) }); i >= 0 {
			return errSilent(p.state.Nodes[i].Addr)
		}
		p.adopt()
	}
	if most := MostPlacedGroups(next.Replicas); groups < 0 || max(groups, len(next.Groups)) > most {
		return refusal("with %d replicas, a cluster can have 1 to %d groups", next.Replicas, most)
	}
	if groups > 0 && groups < len(next.Groups) {
		return refusal("the cluster has %d groups, more than %d: 'goddard cluster remove-group' removes one", len(next.Groups), groups)
	}
	p.addGroups(groups, true)
	p.plan(placement.Balance)
	return nil
}

func errSilent(addr string) error {
	return refusal("the server %s does not respond: start it, or remove it with 'goddard cluster remove %[1]s'", addr)
}

// empty plans to move all replicas of a server to others. Only a server that has failed may leave groups with fewer replicas.
func (p *planning) empty(addr string) error {
	next := p.Placement
	i := slices.IndexFunc(next.Servers, func(s PlacedServer) bool { return s.Addr == addr && !p.responds(s.ID) }) // another one may have its address now
	if i < 0 {
		i = slices.IndexFunc(next.Servers, func(s PlacedServer) bool { return s.Addr == addr })
	}
	if i < 0 {
		return refusal("no groups are placed on a server %.100q", addr)
	}
	s := &next.Servers[i]
	s.Leaving = true
	staying := p.staying()
	switch {
	case !slices.ContainsFunc(staying, func(s placement.Server) bool { return !s.Down }):
		return refusal("no other server runs that could take the groups of %s", addr)
	case len(staying) < next.Replicas && p.responds(s.ID):
		return refusal("without %s, there are too few servers for %d replicas: add a server first, or run 'goddard cluster rebalance --replicas %d'", addr, next.Replicas, len(staying))
	}
	p.repair()
	return nil
}

// cancel makes the present servers of each group its target. Replicas that are still being copied are removed.
func (p *planning) cancel() {
	for i, s := range p.Placement.Servers {
		p.Placement.Servers[i].Leaving = s.Leaving && p.state.node(s.ID) == nil
	}
	for i := range p.Placement.Groups {
		g := &p.Placement.Groups[i]
		var target []string
		for _, id := range slices.Concat(g.Target, g.Hosts) {
			if slices.Contains(g.Hosts, id) && id != g.Adding && !slices.Contains(target, id) {
				target = append(target, id)
			}
		}
		g.Target = target
	}
	p.plan(placement.Repair)
}

func (p *planning) removeGroup(name string) error {
	next := p.Placement
	switch {
	case next.Group(name) == nil:
		return refusal("the cluster has placed no group %.100q: 'goddard cluster placement' lists its groups", name)
	case len(next.Groups) == 1:
		return refusal("%s is the last group of the cluster", name)
	}
	next.Groups = slices.DeleteFunc(next.Groups, func(g PlacedGroup) bool { return g.Name == name })
	p.RemovedGroup = name
	p.plan(placement.Repair) // other masters may be preferred now
	return nil
}
