// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package lossguard

// This file covers the time for which messages wait for a departed member of a group with deliver.to=all.

import (
	"maps"
	"slices"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/table/group"
	"github.com/goddard-mq/goddard/internal/cluster/metadata"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// groupAt returns the settings of a consumer group at a broker group, or nil.
func (g *Guard) groupAt(broker, name string) *group.Config {
	if broker == g.d.Broker {
		return g.d.Groups.Get(name)
	}
	var d metadata.Definition
	e, exists := g.d.Peers.Metadata.Get(metadata.Groups, name)
	if !exists || e.Decode(&d) != nil || d.On(broker) == nil {
		return nil
	}
	c, _ := metadata.GroupConfig(name, d.On(broker)) // the decision fails for an invalid definition
	return c
}

// ownExpiry returns the time that the attributes of a group set, or 0 if they set no valid one.
func ownExpiry(attributes map[string]string) time.Duration {
	expiry, _ := protocol.ParseMemberExpiry(attributes[protocol.AttrMemberExpiry])
	return expiry
}

// expiryChange has the values of ownExpiry before and after the change of a group.
type expiryChange struct {
	group     string
	old, next time.Duration
	// fresh is true if the group cannot have members yet.
	fresh bool
}

// expiryChanges returns the groups at a broker group that get another time of their own.
func (g *Guard) expiryChanges(change *protocol.ProposedChange, broker string) (list []expiryChange) {
	for _, proposed := range change.Groups {
		if len(proposed.Brokers) > 0 && !slices.Contains(proposed.Brokers, broker) {
			continue
		}
		before := g.groupAt(broker, proposed.Name)
		attributes := map[string]string{}
		if before != nil {
			maps.Copy(attributes, before.Attributes)
		}
		c := expiryChange{group: proposed.Name, old: ownExpiry(attributes), fresh: !before.DeliversToAll()}
		if proposed.Complete {
			attributes = proposed.Attributes
		} else if value, set := proposed.Attributes["+"+protocol.AttrMemberExpiry]; set {
			attributes[protocol.AttrMemberExpiry] = value
		} else if _, removed := proposed.Attributes["-"+protocol.AttrMemberExpiry]; removed {
			delete(attributes, protocol.AttrMemberExpiry)
		}
		c.next = ownExpiry(attributes)
		if c.next != c.old && (!c.fresh || (c.next > 0 && c.next < floorPlace)) {
			list = append(list, c)
		}
	}
	return list
}

// memberExpiry returns how long a group with a value of ownExpiry keeps a departed member.
func (l Limits) memberExpiry(own time.Duration) time.Duration {
	if own > 0 {
		return own
	}
	return l.Members
}

func (p *plan) addGroup(c expiryChange) {
	p.expiries[c.group] = c.next
	next := Limits{Members: p.after.memberExpiry(c.next)}
	if next.Members < p.before.memberExpiry(c.old) {
		p.lowered = append(p.lowered, protocol.LoweredLimit{
			Limit: protocol.LimitMembers,
			Group: c.group,
			To:    next.Members.String(),
			Floor: next.floorAbove(protocol.LimitMembers),
		})
	}
}

// countMembers counts the messages that wait for the members which would expire at once.
func (c *counter) countMembers() {
	if c.after.Members >= c.before.Members && len(c.expiries) == 0 {
		return
	}
	var groups []*group.Config
	c.d.Groups.Each(func(_ string, g *group.Config) bool {
		if g.DeliversToAll() {
			groups = append(groups, g)
		}
		return true
	})
	for _, g := range groups {
		old := ownExpiry(g.Attributes)
		next, changes := c.expiries[g.GroupName]
		if !changes {
			next = old
		}
		if expiry := c.after.memberExpiry(next); expiry < c.before.memberExpiry(old) {
			c.result.AddUnread(g.GroupName, c.d.UnreadOfExpired(g.GroupName, expiry))
		}
	}
}

// groupCommand returns the arguments that repeat the change of the first group with a lowered limit.
func (g *Guard) groupCommand(groups []protocol.ProposedGroup, costs *protocol.Assessment) []string {
	proposed := groups[0]
	if len(costs.Lowered) > 0 {
		isFirst := func(p protocol.ProposedGroup) bool { return p.Name == costs.Lowered[0].Group }
		proposed = groups[max(slices.IndexFunc(groups, isFirst), 0)]
	}
	words := []string{"group", "update", proposed.Name}
	if !g.d.Groups.Exists(proposed.Name) {
		words[1] = "create"
	}
	for _, key := range []string{protocol.AttrDeliverTo, protocol.AttrMemberExpiry} {
		if value, set := proposed.Attributes["+"+key]; set {
			words = append(words, "--attribute", key+"="+value)
		}
		if _, removed := proposed.Attributes["-"+key]; removed {
			words = append(words, "--attribute=-"+key)
		}
	}
	return words
}
