// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package protocol

import "slices"

// Placement is the body, in JSON, of the responses to CONTROLLER_GET_PLACEMENT (900150) and CONTROLLER_CHANGE_PLACEMENT (900151). Both are
// Goddard's own. It describes which servers have brokers of which groups. A cluster without placement answers, too.
type Placement struct {
	Replicas int32 `json:"replicas"` // of each group; 0: there is no placement, every server has every group
	// Rate limits how fast a server copies a group that moves to it, in bytes per second; 0: no limit.
	Rate    int64          `json:"rate"`
	Servers []PlacedServer `json:"servers"` // that have or can get brokers, sorted by address
	Groups  []PlacedGroup  `json:"groups"`  // in the order of their creation
	// Keep has the topics that get no queues in the groups that are New, sorted.
	Keep []string `json:"keep,omitempty"`
}

// PlacedServer is a server in a Placement.
type PlacedServer struct {
	Addr     string `json:"addr"` // of its controller
	Rack     string `json:"rack"`
	Responds bool   `json:"responds"`
	Leaving  bool   `json:"leaving"` // its replicas are moved to other servers
}

// PlacedGroup is a broker group in a Placement.
type PlacedGroup struct {
	Name     string          `json:"name"`
	Cluster  string          `json:"cluster"`
	New      bool            `json:"new"`      // a rebalance has added it, and has not expanded the topics to it yet
	Replicas []PlacedReplica `json:"replicas"` // the preferred master first
}

// PlacedReplica is the broker that a server has, or will get, of a group.
type PlacedReplica struct {
	Server    string `json:"server"` // PlacedServer.Addr
	Addr      string `json:"addr"`   // of the broker; "": it has not started yet
	Move      string `json:"move"`   // "", MovePlanned, MoveCopying or MoveLeaving
	Runs      bool   `json:"runs"`
	InSync    bool   `json:"inSync"`
	Master    bool   `json:"master"`
	Preferred bool   `json:"preferred"` // it is the master while all servers run
	LogEnd    int64  `json:"logEnd"`
	Full      bool   `json:"full"` // its disk accepts no messages, or lacks the space for a move

	Incomplete bool `json:"incomplete,omitempty"` // it has a Lack, so the controllers plan no switch to it
	// LastCopy is true if the replica is to leave, but is kept because the others lack some of its messages.
	LastCopy bool `json:"lastCopy,omitempty"`
}

// Values of PlacedReplica.Move.
const (
	MovePlanned = "planned" // the server will get the broker
	MoveCopying = "copying" // the broker is new, and copies the log
	MoveLeaving = "leaving" // the broker is removed when enough others are in sync
)

// Server returns the server with an address, or nil.
func (p *Placement) Server(addr string) *PlacedServer {
	if i := slices.IndexFunc(p.Servers, func(s PlacedServer) bool { return s.Addr == addr }); i >= 0 {
		return &p.Servers[i]
	}
	return nil
}

// Group returns the group with a name, or nil.
func (p *Placement) Group(name string) *PlacedGroup {
	if i := slices.IndexFunc(p.Groups, func(g PlacedGroup) bool { return g.Name == name }); i >= 0 {
		return &p.Groups[i]
	}
	return nil
}

// Uses reports whether a server has, or will get, a replica of a placed group.
func (p *Placement) Uses(server string) bool {
	return slices.ContainsFunc(p.Groups, func(g PlacedGroup) bool { return g.Placed() && g.On(server) != nil })
}

// Placed reports whether the controllers choose the servers of the group. They do not for a group that a server has by its brokerName.
func (g *PlacedGroup) Placed() bool { return len(g.Replicas) > 0 && g.Replicas[0].Preferred }

// LacksSuccessor reports whether a move cannot end: the master has to leave, and all replicas that stay are in sync, but incomplete.
func (g *PlacedGroup) LacksSuccessor() bool {
	master := g.Master()
	return master != nil && master.Move == MoveLeaving &&
		!slices.ContainsFunc(g.Replicas, func(r PlacedReplica) bool { return r.Move != MoveLeaving && !(r.InSync && r.Incomplete) })
}

// On returns the replica on a server, or nil.
func (g *PlacedGroup) On(server string) *PlacedReplica {
	if i := slices.IndexFunc(g.Replicas, func(r PlacedReplica) bool { return r.Server == server }); i >= 0 {
		return &g.Replicas[i]
	}
	return nil
}

// Moving reports whether replicas of the group are still to be added or removed.
func (g *PlacedGroup) Moving() bool {
	return slices.ContainsFunc(g.Replicas, func(r PlacedReplica) bool { return r.Move != "" })
}

// Master returns the master of the group if it runs, or nil.
func (g *PlacedGroup) Master() *PlacedReplica {
	for i := range g.Replicas {
		if r := &g.Replicas[i]; r.Master && r.Runs {
			return r
		}
	}
	return nil
}

// ChangePlacementRequest is the header of CONTROLLER_CHANGE_PLACEMENT (900151). The response has the Placement after the change. The
// controllers then move the replicas. A request may be repeated.
type ChangePlacementRequest struct {
	Action   string `header:"action,required"`
	DryRun   bool   `header:"dryRun,omitempty"`
	Replicas int32  `header:"replicas,omitempty"` // 0: as before
	Groups   int32  `header:"groups,omitempty"`   // at least; 0: one for each server
	Rate     *int64 `header:"rate"`               // see Placement.Rate; nil: as before
	Server   string `header:"server,omitempty"`   // PlacedServer.Addr
	Group    string `header:"group,omitempty"`
	Keep     string `header:"keep,omitempty"` // topics to add to Placement.Keep, separated by commas
}

// Values of ChangePlacementRequest.Action.
const (
	PlacementRebalance   = "rebalance"   // uses Replicas, Groups, Rate and Keep
	PlacementCancel      = "cancel"      // ends all moves
	PlacementEmpty       = "empty"       // moves the replicas of Server to others; uses Rate
	PlacementExpanded    = "expanded"    // Group is no longer New
	PlacementRemoveGroup = "removeGroup" // stops all brokers of Group
)

// ServerReport is what a server tells the other controllers about itself, in each raft message.
type ServerReport struct {
	// Group is brokerName of a server with a broker, or AnyGroup if that is not set. "": the server has no broker.
	Group string `header:"serverGroup,omitempty"`
	Rack  string `header:"rack,omitempty"`
	// Stores has the RegisterReplicaRequest.Instance that was last admitted of each store that the server had when it started, separated
	// by commas.
	Stores string `header:"stores,omitempty"`
}

// AnyGroup is the ServerReport.Group of a server whose brokers get their names from the cluster.
const AnyGroup = "*"
