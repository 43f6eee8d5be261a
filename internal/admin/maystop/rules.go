// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package maystop

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Kind is the kind of a Blocker. Scripts depend on the values.
type Kind string

// These are the kinds of blockers.
const (
	NoLeader       Kind = "noLeader"       // The controllers could not elect another master.
	Quorum         Kind = "quorum"         // The controllers would lose their majority.
	ReplicaMissing Kind = "replicaMissing" // Another replica of a group is down, impaired or not in sync.
	TooFewReplicas Kind = "tooFewReplicas" // A group needs all of its replicas to accept messages.
	NoSuccessor    Kind = "noSuccessor"    // The other replicas of a group lack messages that its master has.
)

// Blocker is a reason why a server may not stop.
type Blocker struct {
	Kind      Kind   `json:"kind"`
	Group     string `json:"group,omitempty"`
	Permanent bool   `json:"permanent"` // Waiting does not remove the blocker.
	Text      string `json:"text"`
}

// survey holds what the servers of a cluster have reported.
type survey struct {
	protocol.ClusterState // of the leader, if there is one

	// reports holds the state that each responding server has reported. The key is the address of the server.
	reports map[string]*protocol.ClusterState
	// minInSync holds the result of neededInSync. The key is the name of a group. A missing group needs one replica.
	minInSync map[string]int
}

// absence returns why the cluster cannot count on a server, or "" if it can.
func (s *survey) absence(server string) string {
	report := s.reports[server]
	switch {
	case report == nil:
		return "does not respond"
	case report.Stop == protocol.StopReserved:
		return "is about to stop"
	case report.Leader == "":
		return "has no contact with the leader"
	}
	return ""
}

// brokerAbsence returns why a group cannot count on a broker, or "" if it can.
func (s *survey) brokerAbsence(b protocol.BrokerState) string {
	impairs := func(i protocol.Impairment) bool { return slices.Contains(i.Brokers, b.Addr) }
	switch {
	case b.Server != "" && s.absence(b.Server) != "":
		return s.absence(b.Server)
	case !b.Runs:
		return "is down"
	case !b.InSync:
		return "is not in sync"
	case slices.ContainsFunc(s.Impaired, impairs):
		return "is impaired"
	}
	return ""
}

// isDown reports whether neither this program nor the controllers hear from a server.
func (s *survey) isDown(server string) bool {
	for _, g := range s.Groups {
		for _, b := range g.Brokers {
			if b.Server == server && b.Runs {
				return false
			}
		}
	}
	return s.reports[server] == nil
}

// allStop reports whether a stop is announced for every responding server.
func (s *survey) allStop() bool {
	for _, report := range s.reports {
		if report.Stop == "" {
			return false
		}
	}
	return true
}

// blockers returns the reasons why a server may not stop. The result is empty, but not nil, if the server may stop.
func (s *survey) blockers(server string) []Blocker {
	found := []Blocker{}
	if s.Leader == "" {
		text := "the controllers have no leader, so they could not elect other masters"
		return append(found, Blocker{Kind: NoLeader, Text: text})
	}
	if s.isDown(server) {
		return found
	}
	found = append(found, s.quorumBlockers(server)...)
	for _, g := range s.Groups {
		found = append(found, s.groupBlockers(server, g)...)
	}
	return found
}

func (s *survey) quorumBlockers(server string) []Blocker {
	votes := false
	otherVoters := 0
	var absent []string
	for _, other := range s.Servers {
		switch {
		case !other.Votes:
		case other.Addr == server:
			votes = true
		default:
			otherVoters++
			if why := s.absence(other.Addr); why != "" {
				absent = append(absent, other.Addr+" "+why)
			}
		}
	}
	majority := (otherVoters+1)/2 + 1
	switch {
	case !votes || otherVoters-len(absent) >= majority:
		return nil
	case len(absent) > 0:
		text := "the controllers would lose their majority: " + strings.Join(absent, ", ")
		return []Blocker{{Kind: Quorum, Text: text}}
	}
	text := "the controllers would lose their majority, because the cluster has fewer than three voting servers"
	return []Blocker{{Kind: Quorum, Permanent: true, Text: text}}
}

// groupBlockers requires all other replicas of a group, and not just one. Otherwise a rolling restart could leave the
// newest messages on a single disk.
func (s *survey) groupBlockers(server string, g protocol.GroupState) []Blocker {
	// A replica that is not in sync cannot become the master, so its group loses nothing.
	if !hasInSyncReplica(g, server) {
		return nil
	}
	needed := max(s.minInSync[g.Name], 1)
	present := 0
	var absent, moving []string
	for _, b := range g.Brokers {
		why := s.brokerAbsence(b)
		switch {
		case b.Server == server:
		case why == "":
			present++
		case b.Move == protocol.MoveCopying && !b.InSync:
			moving = append(moving, b.Server+" is still copying")
		default:
			absent = append(absent, cmp.Or(b.Server, b.Addr)+" "+why)
		}
	}
	if present < needed {
		absent = append(absent, moving...)
	}
	isMasterHere := func(b protocol.BrokerState) bool { return b.Master && b.Server == server }
	switch {
	case len(absent) > 0:
		text := fmt.Sprintf("group %s lacks another replica: %s", g.Name, strings.Join(absent, ", "))
		return []Blocker{{Kind: ReplicaMissing, Group: g.Name, Text: text}}
	case present < needed:
		text := fmt.Sprintf("group %s would have %d in-sync replicas, but needs %d", g.Name, present, needed)
		return []Blocker{{Kind: TooFewReplicas, Group: g.Name, Permanent: true, Text: text}}
	case g.Succession != nil && slices.ContainsFunc(g.Brokers, isMasterHere):
		text := fmt.Sprintf("the master of group %s has no complete successor: %s", g.Name, g.Succession.Lack)
		return []Blocker{{Kind: NoSuccessor, Group: g.Name, Permanent: !g.Succession.Expected, Text: text}}
	}
	return nil
}

func hasInSyncReplica(g protocol.GroupState, server string) bool {
	return slices.ContainsFunc(g.Brokers, func(b protocol.BrokerState) bool {
		return b.Server == server && (b.InSync || b.Master)
	})
}
