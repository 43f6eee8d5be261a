// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package broker

// Connects the broker with package broadcast, which serves groups with the attribute deliver.to=all.

import (
	"context"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/goddard-mq/goddard/internal/broker/consume/broadcast"
	"github.com/goddard-mq/goddard/internal/broker/state"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// createBroadcasts creates the service for the members of groups with deliver.to=all.
func (b *Broker) createBroadcasts(_ context.Context, d *Deps) error {
	now := d.Clock.Now
	s := broadcast.New(broadcast.Deps{
		Logger:      b.log,
		Groups:      b.groups,
		Clients:     b.members,
		Offsets:     b.offsets,
		Subgroups:   b.subgroups,
		Store:       b.store,
		Now:         func() int64 { return now().UnixMilli() },
		SaveOffsets: b.state.SaveOffsets,
	})
	b.broadcasts = s
	b.state.Add(state.Component{
		Name: "members of broadcasting groups",
		Lead: s.Lead,
		Run:  s.Run,
		RemoveGroup: func(name string, _ bool) {
			if protocol.IsMemberGroup(name) {
				b.pop.RemoveMember(name)
			} else {
				s.GroupRemoved(name)
			}
		},
	})
	return nil
}

// hasProgress reports whether a name is that of a consumer group or of a deleted lane that still returns messages, or
// the internal name of a member. It does not block.
func (b *Broker) hasProgress(name string) bool {
	if protocol.IsMemberGroup(name) {
		return b.broadcasts != nil && b.broadcasts.Label(name) != ""
	}
	return b.groups.Exists(name) || (b.canary != nil && b.canary.Sides().IsLane(name))
}

// errSharedOffsets returns the refusal of a request that treats the offsets of a group with deliver.to=all as one
// position.
func errSharedOffsets(group string) error {
	return protocol.Errorf(protocol.InvalidParameter,
		"group %.255s has deliver.to=all, so each member has its own offsets: "+
			"move all of them with 'goddard offset reset'", group)
}

// memberMetrics returns the numbers of paused members, and of the members of groups with deliver.to=all.
func (b *Broker) memberMetrics() prometheus.Collector {
	s := &scraped{}
	paused := s.describe("goddard_consumer_paused_members",
		"Connected members of a consumer group that are paused. Groups without a pause have no series.",
		"consumer_group")
	members := s.describe("goddard_consumer_broadcast_members",
		"Members of a group with deliver.to=all whose progress the broker keeps. The state is present or departed.",
		"consumer_group", "state")
	s.collect = func(out chan<- prometheus.Metric) {
		if !b.role.IsMaster() {
			return
		}
		_, groups := b.groups.All()
		for _, g := range groups {
			if g.HasPausedMembers() {
				count := 0
				if c := b.members.Consumers(g.GroupName); c != nil {
					count = len(c.ClientIDs()) - len(c.Active(g).ClientIDs())
				}
				out <- gaugeOf(paused, count, g.GroupName)
			}
			if g.DeliversToAll() {
				present, departed := b.broadcasts.Members(g.GroupName)
				out <- gaugeOf(members, len(present), g.GroupName, "present")
				out <- gaugeOf(members, len(departed), g.GroupName, "departed")
			}
		}
	}
	return s
}
