// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package controller

import (
	"errors"
	"fmt"
	"slices"

	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// A replica moves in three steps, each of which is an event. So another leader continues where the last one has stopped.
//
//	in Target only ──Layout──> in Hosts, Adding ──Layout──> in Hosts       the new server: it copies the log, then it is in sync
//	in Hosts only ──────────────────────────────Release──> in neither      the old server: it deletes its store

// Placement says which servers have a broker of which groups. Without one, every server has every group.
type Placement struct {
	Version    int64          `json:"version"` // increases with each change
	Replicas   int            `json:"replicas"`
	Rate       int64          `json:"rate"`               // see protocol.Placement
	Founding   *Founding      `json:"founding,omitempty"` // nil: the first groups are placed
	NextNumber int            `json:"nextNumber"`         // of a group. Numbers and names are not used again
	Servers    []PlacedServer `json:"servers"`
	Groups     []PlacedGroup  `json:"groups"`
	Keep       []string       `json:"keep,omitempty"` // see protocol.Placement; never modified
}

// Founding describes a new cluster whose groups are not placed yet.
type Founding struct {
	Servers []string `json:"servers"` // ids of those that have created it
	Groups  int      `json:"groups"`  // 0: one for each server
}

// PlacedServer is a server that has replicas or can get some. It may have ceased to be a Node.
type PlacedServer struct {
	ID      string `json:"id"`   // see Replica.Server
	Addr    string `json:"addr"` // the last one that it had as a Node
	Rack    string `json:"rack,omitempty"`
	Leaving bool   `json:"leaving,omitempty"` // it is in no Target
}

// PlacedGroup lists the servers of a group by their ids.
type PlacedGroup struct {
	Name   string   `json:"name"`
	Number int      `json:"number"`           // determines the ports of its brokers
	Hosts  []string `json:"hosts"`            // run a broker of it
	Target []string `json:"target"`           // Hosts after all moves, the preferred master first
	Adding string   `json:"adding,omitempty"` // the one of Hosts that has not been in sync yet
	New    bool     `json:"new,omitempty"`    // see protocol.PlacedGroup
}

// Limits of a placement.
const (
	MaxPlacedReplicas = 7       // of a group
	MaxPlacedGroups   = 300     // of a cluster
	maxPlaced         = 900     // replicas of all groups. The rest of maxReplicas is for those that move
	MinRate           = 1 << 20 // bytes per second. A slower follower would be disconnected
	DefaultRate       = 50 << 20
	maxReleased       = maxReplicas
	maxKeep           = 16 << 10 // bytes of Keep, with commas
)

// MostPlacedGroups returns the highest number of groups with a number of replicas each.
func MostPlacedGroups(replicas int) int { return min(MaxPlacedGroups, maxPlaced/replicas) }

// Group returns the group with a name, or nil. p may be nil.
func (p *Placement) Group(name string) *PlacedGroup {
	if p != nil {
		if i := slices.IndexFunc(p.Groups, func(g PlacedGroup) bool { return g.Name == name }); i >= 0 {
			return &p.Groups[i]
		}
	}
	return nil
}

// server returns the server with an id, or nil. p may be nil.
func (p *Placement) server(id string) *PlacedServer {
	if p != nil {
		if i := slices.IndexFunc(p.Servers, func(s PlacedServer) bool { return s.ID == id }); i >= 0 {
			return &p.Servers[i]
		}
	}
	return nil
}

// uses reports whether a server has a replica or is to get one.
func (p *Placement) uses(id string) bool {
	return slices.ContainsFunc(p.Groups, func(g PlacedGroup) bool { return slices.Contains(g.Hosts, id) || slices.Contains(g.Target, id) })
}

// Clone returns a copy that shares nothing that is modified.
func (p *Placement) Clone() *Placement {
	c := *p
	c.Servers, c.Groups = slices.Clone(p.Servers), slices.Clone(p.Groups)
	for i := range c.Groups {
		g := &c.Groups[i]
		g.Hosts, g.Target = slices.Clone(g.Hosts), slices.Clone(g.Target)
	}
	return &c
}

// replace gives all groups of a server to another one.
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
		if g.Hosts, g.Target = in(g.Hosts), in(g.Target); g.Adding == old {
			g.Adding = next
		}
	}
	p.Servers = slices.DeleteFunc(p.Servers, func(s PlacedServer) bool { return s.ID == old })
}

// check returns an error for a placement that no leader proposes. p may be nil.
func (p *Placement) check() error {
	if p == nil {
		return nil
	}
	if p.Replicas < 1 || p.Replicas > MaxPlacedReplicas || p.Rate != 0 && p.Rate < MinRate || len(p.Groups) > MaxPlacedGroups || len(p.Servers) > 2*maxNodes ||
		p.NextNumber < 0 || p.NextNumber > 1<<30 || p.Founding != nil && (p.Founding.Groups < 0 || p.Founding.Groups > MaxPlacedGroups) {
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
		if !isPlacedName(g.Name) || groups[g.Name] || g.Number < 0 || g.Number >= p.NextNumber || len(g.Hosts) == 0 || len(g.Target) == 0 || unknown {
			return fmt.Errorf("group %.100q of the placement is invalid", g.Name)
		}
		groups[g.Name] = true
	}
	return nil
}

// isPlacedName reports whether the name of a group can be a part of the name of a directory.
func isPlacedName(name string) bool {
	return name != "" && len(name) <= maxText && !slices.ContainsFunc([]byte(name), func(c byte) bool { return c == '/' || c == '\\' || c < ' ' })
}

// admits returns an error if a server must not have a broker of a group. Brokers outside the servers of the placement can join any group.
func (p *Placement) admits(server, group string) error {
	if g := p.Group(group); p.server(server) != nil && (g == nil || !slices.Contains(g.Hosts, server)) {
		return protocol.Errorf(protocol.ControllerInvalidReplicas, "group %s is not placed on this server, which stops the broker as soon as it learns that", group)
	}
	return nil
}

// Layout is the event that replaces the placement. It takes no replica from a server, except those of a removed group.
type Layout struct {
	Placement *Placement // with the Version that it replaces
	// Replaced has the servers that have returned with another id, because the files of their controller were lost: the new id by the old one.
	Replaced     map[string]string `json:",omitempty"`
	RemovedGroup string            `json:",omitempty"`
}

var errPlacementChanged = &protocol.Error{Code: protocol.SystemBusy, Remark: "the placement has changed meanwhile"}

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
		if g.Name != e.RemovedGroup && (next == nil || slices.ContainsFunc(g.Hosts, func(id string) bool { return e.Replaced[id] == "" && !slices.Contains(next.Hosts, id) })) {
			return protocol.Errorf(protocol.ControllerInvalidRequest, "the placement lacks a replica of group %s", g.Name)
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

// Release is the event that a group leaves a server. Its brokers there are removed, and the server deletes their store.
type Release struct {
	Group    string
	Server   string
	SetEpoch int32 // of the in-sync set in which the leader has found enough other brokers running
}

// release removes a replica if the group has a master elsewhere. A member of the in-sync set is removed only if as many others remain in it
// as the group is to have replicas.
func (s *State) release(e *Release) (*Group, error) {
	placed, g := s.Placement.Group(e.Group), s.Group(e.Group)
	if placed == nil || g == nil || g.SetEpoch != e.SetEpoch || !slices.Contains(placed.Hosts, e.Server) || slices.Contains(placed.Target, e.Server) || len(placed.Hosts) == 1 {
		return g, errPlacementChanged
	}
	var ids []int64
	var instances []string
	for _, r := range g.Replicas {
		if r.Server == e.Server {
			ids, instances = append(ids, r.ID), append(instances, r.Instance)
		}
	}
	others := g.inSyncOn(func(r *Replica) bool { return r.Server != e.Server && slices.Contains(placed.Hosts, r.Server) })
	if g.Master == 0 || slices.ContainsFunc(ids, g.IsInSync) && len(others) < len(placed.Target) {
		return g, protocol.Errorf(protocol.ControllerInvalidReplicas, "too few other brokers of group %s are in sync", g.Name)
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

// inSyncOn returns the servers with a broker that is in the in-sync set, is not suspect, and counts.
func (g *Group) inSyncOn(counts func(*Replica) bool) map[string]bool {
	servers := map[string]bool{}
	for _, r := range g.Replicas {
		if g.IsInSync(r.ID) && r.Suspect == "" && counts(r) {
			servers[r.Server] = true
		}
	}
	return servers
}

// groupName returns the name of the group with a number: the default group, then broker-b to broker-z, broker-aa and so on.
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

// possibleGroups returns the names, by number, of the groups whose stores a new cluster can take over.
func (s *State) possibleGroups() []string {
	if s.Placement != nil {
		return s.groupNames(2 * MaxPlacedGroups)
	}
	return s.groupNames(MaxGroups)
}

// brokersOf returns how many brokers a group will have.
func (s *State) brokersOf(g *Group) int {
	if s.Mirror.Group(g.Name) != nil && g.Epoch == 0 {
		return 1 // see admitsMirrored
	}
	if placed := s.Placement.Group(g.Name); placed != nil {
		return len(placed.Hosts)
	}
	return len(s.Nodes)
}
