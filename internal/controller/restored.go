// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package controller

// Servers with restored stores create a cluster that has the groups of these stores and no others, whichever server has
// which.

import (
	"cmp"
	"slices"
	"strings"

	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// fitToStores gives a new cluster the groups of which its first servers have messages.
func (s *State) fitToStores(cfg *Config, servers []protocol.ControllerJoinResponse) {
	stored := []string{cfg.Group}
	for _, h := range servers {
		stored = append(stored, strings.FieldsFunc(h.Groups, func(r rune) bool { return r == ';' })...)
	}
	slices.Sort(stored)
	stored = slices.Compact(stored)
	sharedWith := func(first string) []string {
		return slices.DeleteFunc((&State{DefaultGroup: first}).groupNames(2*MaxPlacedGroups), func(name string) bool {
			return !slices.Contains(stored, name)
		})
	}
	// otherwise a setting names the first group
	if s.DefaultGroup = cfg.Report.Group; s.DefaultGroup == protocol.AnyGroup {
		s.DefaultGroup = slices.MaxFunc(stored, func(a, b string) int {
			return len(sharedWith(a)) - len(sharedWith(b))
		})
	}
	shared := sharedWith(s.DefaultGroup)
	s.GroupCount = min(max(len(shared), cfg.PlacedGroups), MaxGroups)
	// Without a placement, the names must be consecutive, and only the first one can be chosen freely.
	needsPlacement := func(name string) bool { return isPlacedName(name) && !slices.Contains(s.ServerGroups(), name) }
	if s.Placement == nil && slices.ContainsFunc(stored, needsPlacement) {
		s.Placement = newPlacement(defaultReplicas, cfg.PlacedGroups, servers)
	}
	if p := s.Placement; p != nil {
		p.Founding.Groups = cmp.Or(p.Founding.Groups, 1) // All stored groups are placed anyway, so this adds none.
	}
}

// sharesGroup reports whether a server with the restored store of a group runs the groups of the cluster. Otherwise it
// runs this group alone.
func (s *State) sharesGroup(server, group string) bool {
	switch p := s.Placement; {
	case p == nil:
		return slices.Contains(s.ServerGroups(), group)
	case p.Founding != nil:
		return s.Group(group) != nil && isPlacedName(group)
	default:
		return p.server(server) != nil || p.Group(group) != nil
	}
}

// undecidedGroup is in the report of a server that does not know yet whether it has a group of its own. The leader
// ignores such a report.
const undecidedGroup = "?"

// report returns what this server tells the leader about itself. The caller holds mu, or is the goroutine of consensus.
func (v *view) report() protocol.ServerReport {
	r := v.configured.report
	switch {
	case !v.configured.restored:
	case v.state.ID == "": // the state has not arrived yet
		r.Group = undecidedGroup
	// a setting gives the server a group of its own
	case r.Group != protocol.AnyGroup && r.Group != v.state.DefaultGroup:
	case !v.state.sharesGroup(nodeName(v.id), v.configured.group):
		r.Group = v.configured.group
	}
	return r
}
