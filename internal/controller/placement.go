// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package controller

import (
	"errors"
	"fmt"
	"slices"

	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Moving a replica to another server takes three steps. Each step is an event in the raft log, so a new leader
// continues where the last leader has stopped.
//
//  1. A Layout event adds the new server, which is in Target, to Hosts and Adding. That server copies the log.
//  2. When the new server is in sync, a second Layout event clears Adding.
//  3. A Release event removes the old server, which is not in Target, from Hosts. That server deletes its store.

// Placement lists, for each group, the servers that run a broker of the group. In a cluster without a placement, every
// server has every group.
type Placement struct {
	// Version increases with each change of the placement.
	Version int64 `json:"version"`
	// Replicas is the number of servers that each group should have.
	Replicas int `json:"replicas"`
	// Rate limits how fast a server copies a group that moves to it, in bytes per second. 0 means no limit.
	Rate int64 `json:"rate"`
	// Founding is set only in a new cluster, until the first groups are placed.
	Founding *Founding `json:"founding,omitempty"`
	// NextNumber is the number that the next new group gets. The number and the name of a removed group are never used
	// again.
	NextNumber int            `json:"nextNumber"`
	Servers    []PlacedServer `json:"servers"`
	Groups     []PlacedGroup  `json:"groups"`
	// Keep lists the topics that get no queues in new groups. The slice is replaced, and never modified.
	Keep []string `json:"keep,omitempty"`
}

// Founding describes a new cluster whose groups are not placed yet.
type Founding struct {
	// Servers lists the ids of the servers that have created the cluster.
	Servers []string `json:"servers"`
	// Groups is the number of groups to create. 0 means one group for each server.
	Groups int `json:"groups"`
}

// PlacedServer is a server that has replicas, or can get some. It may already have been removed from State.Nodes.
type PlacedServer struct {
	// ID is the id of the server, as in Replica.Server.
	ID string `json:"id"`
	// Addr is the last address that the server had in State.Nodes.
	Addr string `json:"addr"`
	Rack string `json:"rack,omitempty"`
	// Leaving is true if all replicas are to be moved off the server.
	Leaving bool `json:"leaving,omitempty"`
}

// PlacedGroup lists the servers of a group by their ids.
type PlacedGroup struct {
	Name string `json:"name"`
	// Number determines the ports of the group's brokers.
	Number int `json:"number"`
	// Hosts lists the servers that run a broker of the group now.
	Hosts []string `json:"hosts"`
	// Target lists the servers that should have the group when all moves are done. The server of the preferred master
	// is first.
	Target []string `json:"target"`
	// Adding is the server in Hosts that is still copying the group, and has never been in sync. It is "" if there is
	// none.
	Adding string `json:"adding,omitempty"`
	// New is true for a group that was added later, until topics have been given queues in it. See
	// protocol.PlacedGroup.
	New bool `json:"new,omitempty"`
}

// These constants limit a placement.
const (
	// MaxPlacedReplicas is the highest number of replicas of one group.
	MaxPlacedReplicas = 7
	// MaxPlacedGroups is the highest number of groups in a cluster.
	MaxPlacedGroups = 300
	// maxPlaced is the highest number of replicas in all groups together. The rest of maxReplicas is reserved for
	// replicas that are being moved.
	maxPlaced = 900
	// MinRate is the lowest value of Placement.Rate, in bytes per second. A slower follower would be disconnected.
	MinRate = 1 << 20
	// DefaultRate is the value of Placement.Rate in a new placement.
	DefaultRate = 50 << 20
	// maxReleased is the highest number of instances in State.Released.
	maxReleased = maxReplicas
	// maxKeep is the greatest size of Placement.Keep in bytes, with a comma between the names.
	maxKeep = 16 << 10
)

// MostPlacedGroups returns how many groups a cluster can have if each group has the given number of replicas.
func MostPlacedGroups(replicas int) int { return min(MaxPlacedGroups, maxPlaced/replicas) }

// Group returns the group with the given name, or nil. p may be nil.
func (p *Placement) Group(name string) *PlacedGroup {
	if p != nil {
		if i := slices.IndexFunc(p.Groups, func(g PlacedGroup) bool { return g.Name == name }); i >= 0 {
			return &p.Groups[i]
		}
	}
	return nil
}

// server returns the server with the given id, or nil. p may be nil.
func (p *Placement) server(id string) *PlacedServer {
	if p != nil {
		if i := slices.IndexFunc(p.Servers, func(s PlacedServer) bool { return s.ID == id }); i >= 0 {
			return &p.Servers[i]
		}
	}
	return nil
}

// uses reports whether a server has a replica, or is planned to get one.
func (p *Placement) uses(id string) bool {
	return slices.ContainsFunc(p.Groups, func(g PlacedGroup) bool {
		return slices.Contains(g.Hosts, id) || slices.Contains(g.Target, id)
	})
}

// Clone returns a copy that can be modified without affecting p. The copy shares only Keep and Founding, which are
// never modified.
func (p *Placement) Clone() *Placement {
	c := *p
	c.Servers = slices.Clone(p.Servers)
	c.Groups = slices.Clone(p.Groups)
	for i := range c.Groups {
		g := &c.Groups[i]
		g.Hosts = slices.Clone(g.Hosts)
		g.Target = slices.Clone(g.Target)
	}
	return &c
}

// replace gives all groups of the server old to the server next, and removes old from the placement.
func (p *Placement) replace(old, next string) {
	in := func(ids []string) []string {
		i := slices.Index(ids, old)
		if i >= 0 && slices.Contains(ids, next) {
			return slices.Delete(ids, i, i+1)
		} else if i >= 0 {
			ids[i] = next
		}
		return ids
	}
	for i := range p.Groups {
		g := &p.Groups[i]
		g.Hosts = in(g.Hosts)
		g.Target = in(g.Target)
		if g.Adding == old {
			g.Adding = next
		}
	}
	p.Servers = slices.DeleteFunc(p.Servers, func(s PlacedServer) bool { return s.ID == old })
}

// check returns an error if the placement is invalid, so that no correct leader can have proposed it. p may be nil.
func (p *Placement) check() error {
	if p == nil {
		return nil
	}
	switch {
	case p.Replicas < 1 || p.Replicas > MaxPlacedReplicas,
		p.Rate != 0 && p.Rate < MinRate,
		len(p.Groups) > MaxPlacedGroups || len(p.Servers) > 2*maxNodes,
		p.NextNumber < 0 || p.NextNumber > 1<<30,
		p.Founding != nil && (p.Founding.Groups < 0 || p.Founding.Groups > MaxPlacedGroups):
		return errors.New("the numbers of the placement are invalid")
	}
	servers, groups := map[string]bool{}, map[string]bool{}
	for _, s := range p.Servers {
		if s.ID == "" || servers[s.ID] {
			return fmt.Errorf("server %.100q of the placement is invalid", s.ID)
		}
		servers[s.ID] = true
	}
	for _, g := range p.Groups {
		unknown := slices.ContainsFunc(slices.Concat(g.Hosts, g.Target), func(id string) bool { return !servers[id] })
		if !isPlacedName(g.Name) || groups[g.Name] || g.Number < 0 || g.Number >= p.NextNumber || len(g.Hosts) == 0 ||
			len(g.Target) == 0 || unknown {
			return fmt.Errorf("group %.100q of the placement is invalid", g.Name)
		}
		groups[g.Name] = true
	}
	return nil
}

// isPlacedName reports whether the name of a group can safely be used in the name of a directory.
func isPlacedName(name string) bool {
	return name != "" && len(name) <= maxText && !slices.ContainsFunc([]byte(name), func(c byte) bool {
		return c == '/' || c == '\\' || c < ' '
	})
}

// admits returns an error if a server must not run a broker of a group. A broker whose server is not part of the
// placement may join any group.
func (p *Placement) admits(server, group string) error {
	if g := p.Group(group); p.server(server) != nil && (g == nil || !slices.Contains(g.Hosts, server)) {
		return protocol.Errorf(protocol.ControllerInvalidReplicas,
			"group %s is not placed on this server, which stops the broker as soon as it learns that", group)
	}
	return nil
}

// Layout is the event that replaces the placement. It cannot take a replica from a server, except by removing the whole
// group.
type Layout struct {
	// Placement is the new placement. Its Version must be that of the placement that it replaces.
	Placement *Placement
	// Replaced maps the old id of a server to its new id. A server returns with a new id if it has lost the files of
	// its controller.
	Replaced     map[string]string `json:",omitempty"`
	RemovedGroup string            `json:",omitempty"`
}

var errPlacementChanged = &protocol.Error{Code: protocol.SystemBusy, Remark: "the placement has changed meanwhile"}

// layout applies a Layout event.
func (s *State) layout(e *Layout) error {
	old := s.Placement
	if old == nil {
		old = &Placement{}
	}
	if e.Placement == nil || e.Placement.Version != old.Version {
		return errPlacementChanged
	}
	if err := e.Placement.check(); err != nil {
		return protocol.Errorf(protocol.ControllerInvalidRequest, "%v", err)
	}
	for _, g := range old.Groups {
		next := e.Placement.Group(g.Name)
		isDropped := func(id string) bool { return e.Replaced[id] == "" && !slices.Contains(next.Hosts, id) }
		if g.Name != e.RemovedGroup && (next == nil || slices.ContainsFunc(g.Hosts, isDropped)) {
			return protocol.Errorf(protocol.ControllerInvalidRequest, "the placement lacks a replica of group %s",
				g.Name)
		}
	}
	s.Placement = e.Placement.Clone()
	s.Placement.Version++
	s.Groups = slices.DeleteFunc(s.Groups, func(g *Group) bool { return g.Name == e.RemovedGroup })
	for _, g := range s.Groups {
		for _, r := range g.Replicas {
			if next := e.Replaced[r.Server]; next != "" {
				r.Server = next
			}
		}
	}
	return nil
}

// Release is the event that a server gives up its replica of a group. The server's brokers are removed from the group,
// and the server then deletes their store.
type Release struct {
	Group  string
	Server string
	// SetEpoch is the version of the in-sync set in which the leader has found enough other running brokers.
	SetEpoch int32
}

// release applies a Release event. The group must have a master on another server. A member of the in-sync set is
// removed only if the set keeps as many other members as the group should have replicas.
func (s *State) release(e *Release) (*Group, error) {
	placed := s.Placement.Group(e.Group)
	g := s.Group(e.Group)
	if placed == nil || g == nil || g.SetEpoch != e.SetEpoch || !slices.Contains(placed.Hosts, e.Server) ||
		slices.Contains(placed.Target, e.Server) || len(placed.Hosts) == 1 {
		return g, errPlacementChanged
	}
	var ids []int64
	var instances []string
	for _, r := range g.Replicas {
		if r.Server == e.Server {
			ids = append(ids, r.ID)
			instances = append(instances, r.Instance)
		}
	}
	others := g.inSyncOn(func(r *Replica) bool {
		return r.Server != e.Server && slices.Contains(placed.Hosts, r.Server)
	})
	if g.Master == 0 || (slices.ContainsFunc(ids, g.IsInSync) && len(others) < len(placed.Target)) {
		return g, protocol.Errorf(protocol.ControllerInvalidReplicas, "too few other brokers of group %s are in sync",
			g.Name)
	}
	if len(ids) > 0 {
		if _, err := s.remove(&Remove{Group: g.Name, IDs: ids}); err != nil {
			return g, err
		}
	}
	s.Released = append(s.Released, instances...)
	s.Released = s.Released[max(len(s.Released)-maxReleased, 0):]
	s.Placement = s.Placement.Clone()
	s.Placement.Version++
	placed = s.Placement.Group(e.Group)
	placed.Hosts = slices.DeleteFunc(placed.Hosts, func(id string) bool { return id == e.Server })
	if placed.Adding == e.Server {
		placed.Adding = ""
	}
	return g, nil
}

// inSyncOn returns the servers that have a broker in the in-sync set. It leaves out suspect brokers, and brokers for
// which counts returns false.
func (g *Group) inSyncOn(counts func(*Replica) bool) map[string]bool {
	servers := map[string]bool{}
	for _, r := range g.Replicas {
		if g.IsInSync(r.ID) && r.Suspect == "" && counts(r) {
			servers[r.Server] = true
		}
	}
	return servers
}

// groupName returns the name of the group with the given number. Number 0 is the default group. The later groups are
// named broker-b to broker-z, then broker-aa and so on, skipping the name of the default group.
func (s *State) groupName(number int) string {
	if number == 0 {
		return s.DefaultGroup
	}
	if s.Mirror.count() > 0 {
		return s.Mirror.groupName(number)
	}
	for n := 1; n <= min(number, MaxPlacedGroups); n++ {
		if letteredName(n) == s.DefaultGroup {
			return letteredName(number + 1)
		}
	}
	return letteredName(number)
}

// letteredName returns broker-a for 0, broker-b for 1, and so on.
func letteredName(n int) (letters string) {
	for ; n >= 0; n = n/26 - 1 {
		letters = string(rune('a'+n%26)) + letters
	}
	return "broker-" + letters
}

// groupNames returns the names of the first n groups.
func (s *State) groupNames(n int) []string {
	names := make([]string, n)
	for number := range names {
		names[number] = s.groupName(number)
	}
	return names
}

// possibleGroups returns the names that a new cluster could give to its groups. The index is the number of the group.
func (s *State) possibleGroups() []string {
	if s.Placement != nil {
		return s.groupNames(2 * MaxPlacedGroups)
	}
	return s.groupNames(MaxGroups)
}

// brokersOf returns how many brokers are expected to register in a group.
func (s *State) brokersOf(g *Group) int {
	if s.Mirror.Group(g.Name) != nil && g.Epoch == 0 {
		// In a mirror, only the first master may register before the first election. See admitsMirrored.
		return 1
	}
	if placed := s.Placement.Group(g.Name); placed != nil {
		return len(placed.Hosts)
	}
	return len(s.Nodes)
}
