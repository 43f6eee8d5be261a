// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package watch

import (
	"cmp"
	"slices"
	"time"

	"github.com/goddard-mq/goddard/internal/admin/clusteradmin"
	"github.com/goddard-mq/goddard/internal/admin/findings"
	"github.com/goddard-mq/goddard/internal/admin/groupadmin"
	"github.com/goddard-mq/goddard/internal/admin/groupcause"
	"github.com/goddard-mq/goddard/internal/admin/topicadmin"
	"github.com/goddard-mq/goddard/internal/console/naming"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Snapshot is the state of a cluster at a time. It is immutable.
type Snapshot struct {
	Cluster     string
	At          time.Time
	Nodes       []clusteradmin.NodeInfo // registered at the name servers
	Known       []KnownBroker           // also those that are missing
	Backups     []clusteradmin.BackupArchive
	Mirror      *clusteradmin.MirrorReport // nil: the cluster follows no source
	Conflicts   []clusteradmin.MirrorCopy  // groups that another site leads, too
	Replicas    []clusteradmin.Replication
	Topics      []string           // all, sorted
	TopicRate   map[string]float64 // without those that are not known yet
	TopicGroups map[string]int     // number of groups with offsets
	Groups      map[string]*GroupState
	DeadLetters map[string]int64 // by group
	DeadSpans   map[string][]topicadmin.QueueSpan
	Faults      []groupcause.Cause
	Refused     map[string]Refusals        // by address of the broker
	CPU         map[string]CPUReading      // by address of the broker
	Drained     map[string]bool            // whether a broker group can be stopped for good
	State       *clusteradmin.ClusterState // nil: there are no controllers, or none responds
	Outage      *clusteradmin.Outage       // nil: none, or no State

	NameServers []clusteradmin.NameServerState

	Reports []findings.Report
	Checks  map[string]*protocol.GroupCheck // by broker group
	// Unattended has the groups that the brokers report for a backlog without members. It is nil if some brokers do not check groups.
	Unattended map[string]bool

	// GroupsAt is when the groups, topics and dead letters were read. It is before At if a round has reused them.
	GroupsAt   time.Time
	Incomplete bool // the reading at GroupsAt failed in part, or ran out of time

	usage map[string]protocol.Usage // by namespace; nil unless this round has measured it
}

// Refusals are the messages that a broker refuses.
type Refusals struct {
	Rate float64   // per second
	Last time.Time // zero if there were none since the start of the console
}

// GroupState is the state of a consumer group.
type GroupState struct {
	Lite   bool          // it consumes lite topics
	Light  bool          // Lag includes a sum of light message queues, which are not in Topics
	Lag    int64         // messages that are not consumed
	Rate   float64       // consumed per second
	Behind time.Duration // age of the first message that is not consumed; 0 if unknown
	Topics []string      // without the retry topic

	InFlight *int64 // popped and not acknowledged; nil if the group does not pop
	Stopped  bool   // a broker delivers no messages to it, because of its settings
	LaneOf   string // its base, if it is a lane
}

// SlaveAddr is findings.Facts.SlaveAddr.
func (s *Snapshot) SlaveAddr(group string, conn protocol.HAConnectionStatus) string {
	return (&findings.Facts{State: s.State, Nodes: s.Nodes}).SlaveAddr(group, conn)
}

// GroupNames returns the names of all groups that do not belong to the system, sorted.
func (s *Snapshot) GroupNames() []string {
	var names []string
	for name := range s.Groups {
		if !naming.IsSystemGroup(name) {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

// KindOf also recognizes the topics that brokers create with the names of the cluster and of themselves.
func (s *Snapshot) KindOf(topic string) string {
	if topic == s.Cluster || topic == protocol.ReplyTopic(s.Cluster) || slices.ContainsFunc(s.Known, func(b KnownBroker) bool { return b.Name == topic }) {
		return naming.KindSystem
	}
	return naming.KindOf(topic)
}

// GroupsThat returns the names of the groups for which a method of Snapshot returns true, sorted.
func (s *Snapshot) GroupsThat(are func(name string) bool) []string {
	return slices.DeleteFunc(s.GroupNames(), func(name string) bool { return !are(name) })
}

// Stopped reports whether a group receives no messages because of its settings.
func (s *Snapshot) Stopped(name string) bool { return s.Groups[name].Stopped }

// Idle reports whether a group has old unread messages and consumes nothing. It is false if the reason is known: the settings, a mirror,
// or a fault that the brokers found. Goddard's brokers decide it themselves, and report only groups without members.
func (s *Snapshot) Idle(name string) bool {
	g := s.Groups[name]
	idle := s.Unattended[name]
	if s.Unattended == nil {
		idle = groupadmin.GroupSummary{Lag: g.Lag, Rate: g.Rate, Waiting: g.Behind}.Idle()
	}
	return idle && s.Mirror == nil && !g.Stopped && s.FoundFault(name) == nil
}

// FoundFault returns the first fault that the brokers found in a group, or nil.
func (s *Snapshot) FoundFault(name string) *groupcause.Cause {
	if i := slices.IndexFunc(s.Faults, func(f groupcause.Cause) bool { return f.Group == name }); i >= 0 {
		return &s.Faults[i]
	}
	return nil
}

// Single returns the masters without a slave.
func (s *Snapshot) Single() []string {
	if s.Mirror != nil { // the source has the messages, too
		return nil
	}
	var names []string
	for i := range s.Nodes {
		n := &s.Nodes[i]
		if n.ID == 0 && !slices.ContainsFunc(s.Nodes, func(other clusteradmin.NodeInfo) bool { return other.Name == n.Name && other.ID != 0 }) &&
			!slices.ContainsFunc(s.Replicas, func(r clusteradmin.Replication) bool { return r.Addr == n.Addr && len(r.Connections) > 0 }) {
			names = append(names, n.Name)
		}
	}
	return names
}

// Masters returns the addresses of the masters that respond.
func (s *Snapshot) Masters() []string {
	var addrs []string
	for i := range s.Nodes {
		if n := &s.Nodes[i]; n.ID == 0 && n.Table != nil {
			addrs = append(addrs, n.Addr)
		}
	}
	return addrs
}

// Behind returns the groups with the most unread messages, at most n.
func (s *Snapshot) Behind(n int) []string {
	var names []string
	for name, g := range s.Groups {
		if g.Lag > 0 && !naming.IsSystemGroup(name) {
			names = append(names, name)
		}
	}
	slices.SortFunc(names, func(a, b string) int { return cmp.Or(cmp.Compare(s.Groups[b].Lag, s.Groups[a].Lag), cmp.Compare(a, b)) })
	return names[:min(n, len(names))]
}

// Busiest returns the topics with the most new messages per second, at most n.
func (s *Snapshot) Busiest(n int) []string {
	var names []string
	for name, rate := range s.TopicRate {
		if rate > 0 && naming.KindOf(name) == naming.KindNormal {
			names = append(names, name)
		}
	}
	slices.SortFunc(names, func(a, b string) int { return cmp.Or(cmp.Compare(s.TopicRate[b], s.TopicRate[a]), cmp.Compare(a, b)) })
	return names[:min(n, len(names))]
}
