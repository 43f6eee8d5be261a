// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package controller

import (
	"cmp"
	"net"
	"slices"
	"strconv"
	"time"

	"github.com/goddard-mq/goddard/internal/cluster/reach"
	"github.com/goddard-mq/goddard/internal/vsync"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// view is what one controller knows about its cluster at present: the replicated State, the heartbeats of the brokers,
// the leader, and the addresses of the servers. The parts of a controller share one view, and one mutex guards it,
// because most decisions need several of these facts from the same moment. A view calls no other part.
type view struct {
	id         uint64 // The id of this server. It never changes.
	configured configured
	joined     chan struct{} // It is closed when the State lists this server.

	mu vsync.Mutex
	// state is changed only by the goroutine of consensus. That goroutine may therefore read it without mu.
	state       *State
	live        *Liveness
	leader      uint64    // The id of the leader, or 0 if there is none.
	isLeader    bool      // This server is the leader.
	leaderHeard time.Time // When the last message of the leader arrived.
	voters      []uint64  // A copy of the voters in raft's configuration.
	bystander   bool      // This controller gets no heartbeats, see audience.go. It changes like state.
	joinedAt    time.Time // When joined was closed.
	addr        string    // The address of this server.
	book        addressBook
	// listed maps each address in Config.Join to the id of the server that has answered there.
	listed map[string]int64
}

// configured holds the settings that a view needs to describe this server. They never change.
type configured struct {
	cluster  string                // Config.Cluster
	group    string                // Config.Group
	restored bool                  // Config.Restored
	report   protocol.ServerReport // Config.Report
}

// newView returns the view of the server with the given id, before that server has read or received a State.
func newView(cfg *Config, id uint64) *view {
	v := &view{
		id:         id,
		configured: configured{cluster: cfg.Cluster, group: cfg.Group, restored: cfg.Restored, report: cfg.Report},
		joined:     make(chan struct{}),
		state:      &State{},
		live:       NewLiveness(),
		book:       addressBook{moved: map[uint64]move{}, hints: map[uint64]string{}},
		listed:     map[string]int64{},
	}
	v.live.reach = reach.New(nodeName(id))
	if host, _, err := net.SplitHostPort(cfg.Addr); err == nil && host != "" {
		v.addr = cfg.Addr
	}
	return v
}

// clusterNameLocked returns the name of the broker cluster. Until the State has one, this is the configured name.
func (v *view) clusterNameLocked() string { return cmp.Or(v.state.Cluster, v.configured.cluster) }

// info describes the cluster. This server must belong to it.
func (v *view) info() Info {
	v.mu.Lock()
	defer v.mu.Unlock()
	info := Info{
		ID:         v.state.ID,
		Addr:       v.addr,
		Cluster:    v.state.Cluster,
		Groups:     v.state.ServerGroups(),
		GroupCount: v.state.GroupCount,
		Format:     v.state.Format,
	}
	info.OwnGroup = v.report().Group != v.configured.report.Group
	for _, n := range v.nodesLocked() { // two have the same address if one has moved to that of a lost one
		if !slices.Contains(info.Controllers, n.Addr) {
			info.Controllers = append(info.Controllers, n.Addr)
		}
		if n.NameServer && !slices.Contains(info.NameServers, n.Addr) {
			info.NameServers = append(info.NameServers, n.Addr)
		}
	}
	return info
}

// leaderSilence is the time without a message of the leader after which Masters no longer relies on it. Voters would
// start an election by then, but the other controllers never forget a leader.
const leaderSilence = electionTicks * tick

// hasLeaderLocked reports whether this controller is the leader, or has heard of it recently.
func (v *view) hasLeaderLocked() bool {
	return v.isLeader || v.leader != 0 && time.Since(v.leaderHeard) <= leaderSilence
}

// lostLeaderLocked reports whether raft has given up the leader. For a controller without a vote, it reports whether a
// voter would have done so by now.
func (v *view) lostLeaderLocked() bool {
	return v.leader == 0 || !v.votesLocked() && time.Since(v.leaderHeard) > 2*leaderSilence
}

// votesLocked reports whether this controller is a voter. A leader that is being removed still counts as one.
func (v *view) votesLocked() bool { return v.isLeader || slices.Contains(v.voters, v.id) }

func (v *view) leaderAddrLocked() string {
	i := slices.IndexFunc(v.state.Nodes, func(n Node) bool { return n.ID == v.leader })
	if i < 0 {
		return ""
	}
	return v.addrOfNode(v.state.Nodes[i])
}

// nodeName returns the id of a controller as text.
func nodeName(id uint64) string { return strconv.FormatUint(id, 36) }
