// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package findings

// This file starts from the replicas that should exist: those that the controllers list or have placed, or else the slaves
// that are registered or that their master has lost. In a mirror, each server should have a copy of each group.

import (
	"cmp"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/clusteradmin"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// connectGrace is for how long a replica that runs may look for its master, for example after an election.
const connectGrace = 30 * time.Second

// replicas adds the replicas that do not copy their master, or are not in sync.
func (j *judgement) replicas() {
	j.slavesBehind()
	if j.Mirror != nil {
		j.missingCopies()
		return
	}
	elected := map[string]bool{}
	if j.State != nil {
		for i := range j.State.Groups {
			elected[j.State.Groups[i].Name] = true
			j.electedReplicas(&j.State.Groups[i])
		}
	}
	for _, r := range j.Replicas {
		switch {
		case elected[r.Name]:
		case r.Master:
			j.departedSlaves(&r)
		default:
			j.registeredSlave(&r)
		}
	}
}

// slavesBehind adds the slaves that are connected, but not in sync.
func (j *judgement) slavesBehind() {
	for _, r := range j.Replicas {
		for _, slave := range r.Connections {
			addr := j.SlaveAddr(r.Name, slave)
			if slave.InSync || j.explained(r.Name, r.Addr) || j.isMovingTo(addr) {
				continue
			}
			cause := protocol.Say("The slave %s of broker %s is not in sync.", addr, r.Name)
			if slave.Behind > 0 {
				cause = cause.And(protocol.Say("It is %d bytes behind.", slave.Behind))
			}
			j.add(ReplicaBehind, Warning, OfBroker, r.Addr, describeCluster, cause).grace = deploymentGrace
		}
	}
}

// isMovingTo reports whether the broker at an address is a new replica that still gets its first copy.
func (f *Facts) isMovingTo(addr string) bool {
	return f.State != nil && slices.ContainsFunc(f.State.Groups, func(g protocol.GroupState) bool {
		return slices.ContainsFunc(g.Brokers, func(b protocol.BrokerState) bool {
			return b.Addr == addr && b.Move == protocol.MoveCopying
		})
	})
}

// electedReplicas adds the replicas of a group with controllers that are not connected to its master.
func (j *judgement) electedReplicas(g *protocol.GroupState) {
	at := slices.IndexFunc(g.Brokers, func(b protocol.BrokerState) bool { return b.Master && b.Runs })
	if at < 0 || j.State.Leader == "" { // The outage is the finding.
		return
	}
	master := g.Brokers[at]
	status := j.replicationAt(master.Addr)
	for _, b := range g.Brokers {
		if b.Master || b.Move == protocol.MoveLeaving || j.explained(g.Name, b.Addr) || j.isReportedDown(b.Addr) {
			continue
		}
		copies := b.InSync // This is all that is known if the master has not answered.
		if status != nil && status.Master {
			copies = slices.ContainsFunc(status.Connections, func(c protocol.HAConnectionStatus) bool { return c.BrokerID == b.ID })
		} else if own := j.replicationAt(b.Addr); own != nil && own.Client.MasterAddr != "" {
			copies = true
		}
		if copies {
			continue
		}
		var why *protocol.Phrase
		grace := connectGrace
		switch {
		case !b.Runs:
			why = protocol.Say("The controllers get no heartbeats from it. Check its log, and its network.")
			grace = restartGrace
		case slices.Contains(j.brokenPairs(), pairOf(b.Server, master.Server)):
			why = protocol.Say("The link between their servers is broken.")
		}
		j.notCopying(g.Name, b.Addr, master.Addr, why).grace = grace
	}
	for _, server := range g.Unstarted {
		if j.Outage == nil || !slices.Contains(j.Outage.Down, server) {
			cause := protocol.Say("The server %s has not started its replica of %s. Check its log.", server, g.Name)
			j.add(NotCopying, Warning, OfCluster, server+","+g.Name, describeCluster, cause).grace = restartGrace
		}
	}
}

// departedSlaves adds the slaves that a master with a fixed role has lost, unless other findings cover them.
func (j *judgement) departedSlaves(master *clusteradmin.Replication) {
	registered, needed := 0, 0
	for _, n := range j.Nodes {
		if n.Addr == master.Addr {
			needed = int(n.Number(protocol.NeededSlavesKey))
		} else if n.Name == master.Name {
			registered++
		}
	}
	named := slices.ContainsFunc(j.Missing, func(b MissingBroker) bool { return b.Name == master.Name })
	if named || len(master.Connections) < max(registered, needed) {
		return
	}
	for _, slave := range master.Departed {
		absence := time.Duration(slave.For) * time.Millisecond
		cause := protocol.Say("The slave of %s at %s has been missing for %s. If you have removed it, this finding ends after a day.",
			master.Name, slave.Host, protocol.Span(absence))
		f := j.add(NotCopying, Warning, OfCluster, slave.Host+","+master.Name, describeCluster, cause)
		f.Since, f.grace = time.Now().Add(-absence), restartGrace
	}
}

// registeredSlave adds a slave that is not connected to its master, in a group about which no controller has answered.
func (j *judgement) registeredSlave(slave *clusteradmin.Replication) {
	at := slices.IndexFunc(j.Nodes, func(n clusteradmin.NodeInfo) bool { return n.Name == slave.Name && n.ID == protocol.MasterID })
	if at < 0 || slave.ID == protocol.MasterID {
		return
	}
	master := &j.Nodes[at]
	diverged := slices.ContainsFunc(j.Nodes, func(n clusteradmin.NodeInfo) bool {
		return n.Addr == slave.Addr && n.Table[protocol.DivergedKey] != ""
	})
	if diverged || master.Table == nil { // Both have their own findings.
		return
	}
	status := j.replicationAt(master.Addr)
	if status != nil && !status.Master { // It is only registered as the master, as in a mirror.
		return
	}
	// A Java slave names its master even while it is not connected.
	if slave.Client.MasterAddr == "" || (status != nil && len(status.Connections) == 0) {
		j.notCopying(slave.Name, slave.Addr, master.Addr, nil).grace = connectGrace
	}
}

// missingCopies adds the servers of a mirror that lack groups which another one copies. The method mirror judges the copies
// that exist.
func (j *judgement) missingCopies() {
	all := map[string]bool{}
	groupsAt := map[string]map[string]bool{}
	for _, c := range j.Mirror.Copies {
		if groupsAt[c.Server] == nil {
			groupsAt[c.Server] = map[string]bool{}
		}
		all[c.Name] = true
		groupsAt[c.Server][c.Name] = true
	}
	for server, has := range groupsAt {
		lacking := slices.DeleteFunc(admin.SortedKeys(all), func(name string) bool { return has[name] })
		named := slices.ContainsFunc(j.Mirror.Faults, func(f clusteradmin.MirrorFault) bool { return f.Server == server })
		if len(lacking) > 0 && !named {
			cause := protocol.Say("The server %s of the mirror has no copy of %s.", server, admin.FirstOf(lacking))
			j.add(MirrorBehind, Warning, OfCluster, server, "mirror status", cause).grace = restartGrace
		}
	}
}

// notCopying adds a replica that does not copy its master. why may be nil. The replica's own error follows it.
func (j *judgement) notCopying(group, addr, masterAddr string, why *protocol.Phrase) *Finding {
	cause := protocol.Say("The replica %s of %s does not copy its master %s.", addr, group, masterAddr)
	if why != nil {
		cause = cause.And(why)
	}
	if own := j.replicationAt(addr); own != nil && own.Client.Fault != "" {
		cause = cause.And(protocol.Verbatim("(" + own.Client.Fault + ")"))
	}
	return j.add(NotCopying, Warning, OfBroker, addr, describeCluster, cause)
}

// replicationAt returns what the broker at an address has answered about its replication, or nil.
func (f *Facts) replicationAt(addr string) *clusteradmin.Replication {
	if i := slices.IndexFunc(f.Replicas, func(r clusteradmin.Replication) bool { return r.Addr == addr }); i >= 0 {
		return &f.Replicas[i]
	}
	return nil
}

// isReportedDown reports whether an earlier finding says that the broker at an address is down.
func (j *judgement) isReportedDown(addr string) bool {
	return slices.ContainsFunc(j.list, func(f Finding) bool { return f.Kind == ServerDown && f.Subject == addr })
}

// pair holds the addresses of two servers, in sorted order.
type pair [2]string

func pairOf(a, b string) pair { return pair{min(a, b), max(a, b)} }

// brokenPairs returns each pair of servers whose link is broken in at least one direction.
func (f *Facts) brokenPairs() (pairs []pair) {
	if f.State == nil {
		return nil
	}
	for _, l := range f.State.BrokenLinks {
		pairs = append(pairs, pairOf(l.From, l.To))
	}
	slices.SortFunc(pairs, func(a, b pair) int { return cmp.Or(cmp.Compare(a[0], b[0]), cmp.Compare(a[1], b[1])) })
	return slices.Compact(pairs)
}

// isAtBrokenLink reports whether a broker is on a server at an end of a broken link. The observer may be at the other end, so
// only the controllers know whether that broker runs.
func (f *Facts) isAtBrokenLink(addr string) bool {
	return f.State != nil && slices.ContainsFunc(f.State.Groups, func(g protocol.GroupState) bool {
		return slices.ContainsFunc(g.Brokers, func(b protocol.BrokerState) bool {
			return b.Addr == addr && f.State.HasBrokenLink(b.Server)
		})
	})
}

// hasMasterAtBrokenLink reports whether the master of a group runs on a server at an end of a broken link.
func (f *Facts) hasMasterAtBrokenLink(group string) bool {
	return f.State != nil && slices.ContainsFunc(f.State.Groups, func(g protocol.GroupState) bool {
		return g.Name == group && slices.ContainsFunc(g.Brokers, func(b protocol.BrokerState) bool {
			return b.Master && b.Runs && f.State.HasBrokenLink(b.Server)
		})
	})
}

// brokenLinks adds the pairs of servers that run, but do not reach each other. The controllers list a link only after several
// seconds, and never for a restart, so the finding has no grace.
func (j *judgement) brokenLinks() {
	for _, p := range j.brokenPairs() {
		if j.causesStalls(p[0], p[1]) || j.causesStalls(p[1], p[0]) {
			continue // The finding about the impaired server covers this link, whose other end is healthy.
		}
		j.add(LinkBroken, Warning, OfServer, p[0]+","+p[1], describeCluster,
			protocol.Say("The servers %s and %s run, but do not reach each other. Check the network and the firewalls between them.", p[0], p[1]))
	}
}

// causesStalls reports whether a server is impaired because its links to peer and to further servers stall at present.
func (f *Facts) causesStalls(server, peer string) bool {
	return slices.ContainsFunc(f.State.Impairments(), func(i protocol.Impairment) bool {
		return i.Server == server && !i.Probation && len(i.Peers) > 1 && slices.Contains(i.Peers, peer)
	})
}

// SlaveAddr returns the address of the broker behind a replication connection of a group. Without controllers the connection has no id, so
// its host decides. If the broker is not known, the result is the address of the connection.
func (f *Facts) SlaveAddr(group string, conn protocol.HAConnectionStatus) string {
	if f.State != nil {
		for _, g := range f.State.Groups {
			if i := slices.IndexFunc(g.Brokers, func(b protocol.BrokerState) bool { return b.ID == conn.BrokerID }); i >= 0 && g.Name == group {
				return g.Brokers[i].Addr
			}
		}
	}
	from, _, _ := net.SplitHostPort(strings.TrimPrefix(conn.Addr, "/"))
	var found []string
	for i := range f.Nodes {
		n := &f.Nodes[i]
		if host, _, _ := net.SplitHostPort(n.Addr); n.Name == group && n.ID != protocol.MasterID && host == from {
			found = append(found, n.Addr)
		}
	}
	if len(found) == 1 {
		return found[0]
	}
	return conn.Addr
}
