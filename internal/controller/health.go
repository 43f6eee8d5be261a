// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package controller

import (
	"cmp"
	"slices"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// What a controller knows about the health of its cluster, for tools and for alerts. It needs no leader.

// clusterState serves 900200.
func (qs *queries) clusterState(*remoting.Exchange) (*remoting.Command, error) {
	qs.view.mu.Lock()
	s := qs.clusterStateLocked(time.Now())
	qs.view.mu.Unlock()
	s.Stop = qs.stop.stageAt(time.Now())
	return &remoting.Command{Body: javajson.Marshal(s, javajson.Standard)}, nil
}

func (qs *queries) clusterStateLocked(now time.Time) *protocol.ClusterState {
	s := &protocol.ClusterState{
		Cluster: qs.view.clusterNameLocked(),
		Servers: []protocol.ServerState{},
		Groups:  []protocol.GroupState{},
	}
	if qs.view.hasLeaderLocked() {
		s.Leader = qs.view.leaderAddrLocked()
	}
	s.Impaired = qs.view.impairmentsLocked()
	s.BrokenLinks = qs.view.brokenLinksLocked()
	addrs := map[string]string{} // by id
	for _, n := range qs.view.nodesLocked() {
		addrs[nodeName(n.ID)] = n.Addr
		server := protocol.ServerState{
			ID:       nodeName(n.ID),
			Addr:     n.Addr,
			Votes:    slices.Contains(qs.view.voters, n.ID),
			OtherKey: qs.links.hasOtherKey(n.Addr),
		}
		if placed := qs.view.state.Placement.server(server.ID); placed != nil {
			server.Rack = placed.Rack
		}
		s.Servers = append(s.Servers, server)
	}
	slices.SortFunc(s.Servers, func(a, b protocol.ServerState) int { return cmp.Compare(a.Addr, b.Addr) })
	for _, g := range qs.view.state.Groups {
		group := protocol.GroupState{
			Name:    g.Name,
			Cluster: g.Cluster,
			Epoch:   g.Epoch,
			Quorum:  g.Quorum,
			Brokers: []protocol.BrokerState{},
		}
		group.Succession = qs.view.live.successionForStop(now, g)
		placed := qs.view.state.Placement.Group(g.Name)
		for _, r := range g.Replicas {
			runs := qs.view.runsLocked(now, g, r)
			if next := g.successorOf(r); !runs && next != nil &&
				(!g.IsInSync(r.ID) || qs.view.runsLocked(now, g, next)) {
				continue
			}
			group.Brokers = append(group.Brokers, protocol.BrokerState{
				ID:     r.ID,
				Addr:   r.Addr,
				Server: addrs[r.Server],
				Master: r.ID == g.Master,
				InSync: g.IsInSync(r.ID) && r.Suspect == "",
				Runs:   runs,
				Move:   moveOn(placed, r.Server),
			})
		}
		for _, server := range g.unstarted(placed) {
			group.Unstarted = append(group.Unstarted, cmp.Or(addrs[server], server))
		}
		s.Groups = append(s.Groups, group)
	}
	return s
}

// unstarted returns the servers that should run a broker of the group now and later, but have none. placed may be nil.
func (g *Group) unstarted(placed *PlacedGroup) []string {
	if placed == nil {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(placed.Hosts), func(server string) bool {
		return !slices.Contains(placed.Target, server) ||
			slices.ContainsFunc(g.Replicas, func(r *Replica) bool { return r.Server == server })
	})
}

// successorOf returns the newest broker that has taken the place of one whose disk was replaced, or nil.
func (g *Group) successorOf(r *Replica) *Replica {
	for _, next := range slices.Backward(g.Replicas) {
		if next.ID > r.ID && (next.Addr == r.Addr || r.Server != "" && next.Server == r.Server) {
			return next
		}
	}
	return nil
}

// moveOn returns protocol.BrokerState.Move for the broker that a server has of a group. g may be nil.
func moveOn(g *PlacedGroup, server string) string {
	switch {
	case g == nil || !slices.Contains(g.Hosts, server):
		return ""
	case !slices.Contains(g.Target, server):
		return protocol.MoveLeaving
	case g.Adding == server:
		return protocol.MoveCopying
	}
	return ""
}

// The label node_id is the name of the group, as in the metrics of brokers.
var (
	infoMetric = prometheus.NewDesc("goddard_controller_cluster_info",
		"Always 1. The label is the random id of the cluster. A mirror has the same cluster name "+
			"as its source, but another id.",
		[]string{"cluster_id"}, nil)
	hasLeaderMetric = prometheus.NewDesc("goddard_controller_has_leader",
		"1 if the controller is the leader or has contact with it, otherwise 0.", []string{"cluster"}, nil)
	hasMasterMetric = prometheus.NewDesc("goddard_controller_group_has_master",
		"1 if the elected master of a broker group runs, otherwise 0. Reported by the controller "+
			"leader, and by controllers that know no leader.",
		[]string{"cluster", "node_id"}, nil)
	impairedMetric = prometheus.NewDesc("goddard_controller_server_impaired",
		"Exists only while a server is impaired (running, but unhealthy). The value is the last "+
			"measurement, in the unit of the cause. "+
			"Reported by the controller leader, and by controllers that know no leader.",
		[]string{"cluster", "server", "cause"}, nil)
	brokenLinkMetric = prometheus.NewDesc("goddard_controller_link_broken",
		"Exists only while the server in the label from cannot reach the server in the label to, although both run. "+
			"The value is 1. Reported by the controller leader, and by controllers that know no leader.",
		[]string{"cluster", "from", "to"}, nil)
	incompleteMetric = prometheus.NewDesc("goddard_controller_group_incomplete_brokers",
		"In-sync brokers of a group that lack old or tiered messages which another replica has. "+
			"Reported by the controller leader, and by controllers that know no leader.",
		[]string{"cluster", "node_id"}, nil)
	brokersMetric = prometheus.NewDesc("goddard_controller_group_brokers",
		"Brokers of a group by state: in_sync, behind or down. A replica that is being moved does"+
			" not count as behind. Reported by the controller leader, and by controllers that know no"+
			" leader.",
		[]string{"cluster", "node_id", "state"}, nil)
)

// healthCollector is a prometheus.Collector of the state of the cluster.
type healthCollector struct {
	view    *view
	queries *queries
}

// Describe implements prometheus.Collector.
func (healthCollector) Describe(out chan<- *prometheus.Desc) {
	out <- infoMetric
	out <- hasLeaderMetric
	out <- hasMasterMetric
	out <- brokersMetric
	out <- incompleteMetric
	out <- impairedMetric
	out <- brokenLinkMetric
}

// Collect implements prometheus.Collector.
func (c healthCollector) Collect(out chan<- prometheus.Metric) {
	c.view.mu.Lock()
	s, leads, id := c.queries.clusterStateLocked(time.Now()), c.view.isLeader, c.view.state.ID
	c.view.mu.Unlock()
	flag := func(d *prometheus.Desc, set bool, labels ...string) {
		value := 0.0
		if set {
			value = 1
		}
		out <- prometheus.MustNewConstMetric(d, prometheus.GaugeValue, value, labels...)
	}
	if id != "" {
		flag(infoMetric, true, id)
	}
	flag(hasLeaderMetric, s.Leader != "", s.Cluster)
	if s.Leader != "" && !leads {
		return
	}
	for _, i := range s.Impaired {
		out <- prometheus.MustNewConstMetric(impairedMetric, prometheus.GaugeValue, float64(i.Value), s.Cluster,
			i.Server, i.Cause)
	}
	for _, link := range s.BrokenLinks {
		flag(brokenLinkMetric, true, s.Cluster, link.From, link.To)
	}
	for _, g := range s.Groups {
		flag(hasMasterMetric, g.HasMaster(), g.Cluster, g.Name)
		incomplete := float64(c.queries.incompleteBrokers(g.Name))
		out <- prometheus.MustNewConstMetric(incompleteMetric, prometheus.GaugeValue, incomplete, g.Cluster, g.Name)
		counts := map[string]float64{"in_sync": 0, "behind": 0, "down": 0}
		for _, b := range g.Brokers {
			switch {
			case !b.Runs:
				counts["down"]++
			case b.InSync:
				counts["in_sync"]++
			case b.Move == "" && c.queries.canJoinSet(g.Name, b.ID):
				counts["behind"]++
			}
		}
		for state, n := range counts {
			out <- prometheus.MustNewConstMetric(brokersMetric, prometheus.GaugeValue, n, g.Cluster, g.Name, state)
		}
	}
}

// canJoinSet reports whether a broker can be in the in-sync set. RocketMQ's brokers never are.
func (qs *queries) canJoinSet(group string, id int64) bool {
	qs.view.mu.Lock()
	defer qs.view.mu.Unlock()
	g := qs.view.state.Group(group)
	return g != nil && g.Replica(id) != nil && g.Replica(id).Registration > 0
}

// incompleteBrokers counts the in-sync brokers of a group that lack data for good.
func (qs *queries) incompleteBrokers(group string) (n int) {
	qs.view.mu.Lock()
	defer qs.view.mu.Unlock()
	g := qs.view.state.Group(group)
	if g == nil {
		return 0
	}
	for _, r := range g.Replicas {
		if g.IsInSync(r.ID) && qs.view.live.missingInGroup(time.Now(), g, r) != lacksNothing {
			n++
		}
	}
	return n
}
