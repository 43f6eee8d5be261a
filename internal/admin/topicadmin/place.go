// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package topicadmin

// Which broker groups a topic gets. Package topicplace has the rules of the choice.

import (
	"cmp"
	"context"
	"maps"
	"math"
	"slices"
	"strconv"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/routing/route"
	"github.com/goddard-mq/goddard/internal/routing/topicplace"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// IsOrdered reports whether a topic is marked as ordered or has the type FIFO. Its attributes may be changes.
func IsOrdered(cfg *protocol.TopicConfig) bool {
	return cfg.Order || cfg.Attributes["message.type"] == "FIFO" || cfg.Attributes["+message.type"] == "FIFO"
}

// HasPriorities reports whether a topic has the type PRIORITY. Its attributes may be changes.
func HasPriorities(cfg *protocol.TopicConfig) bool {
	return cfg.Attributes["message.type"] == "PRIORITY" || cfg.Attributes["+message.type"] == "PRIORITY"
}

func hasWindow(cfg *protocol.TopicConfig) bool {
	window, _ := protocol.ParseDedupWindow(cfg.Attributes[protocol.AttrDedupWindow]) // A stored one is valid.
	return window > 0 || setsWindow(cfg.Attributes)
}

// belongsOnOneGroup reports whether a topic would lose a guarantee on further broker groups. An ordered topic could not
// grow in order. With a deduplication window, Java producers would repeat a send at another group. Priorities hold
// only within a group. The attributes may be changes.
func belongsOnOneGroup(cfg *protocol.TopicConfig) bool {
	return hasWindow(cfg) || IsOrdered(cfg) || HasPriorities(cfg)
}

// GroupCount returns how many broker groups a topic gets at most. asked is the number that the user wants, or 0. usual
// is the result of admin.Conn.UsualTopicGroups.
func GroupCount(cfg *protocol.TopicConfig, asked, usual int) (int, error) {
	switch one := belongsOnOneGroup(cfg); {
	case asked < 0:
		return 0, admin.Invalid("topic %s: %d broker groups: want at least 1", cfg.TopicName, asked)
	case HasPriorities(cfg) && asked > 1:
		return 0, admin.Invalid("topic %s gets one broker group, because priorities hold only within a group: "+
			"leave out the number of groups", cfg.TopicName)
	case one && asked > 1:
		return 0, admin.Invalid("topic %s gets one broker group, because it is ordered or has a deduplication window: "+
			"leave out the number of groups", cfg.TopicName)
	case one:
		return 1, nil
	case topicplace.BelongsEverywhere(cfg.TopicName):
		return cmp.Or(asked, math.MaxInt), nil
	}
	return cmp.Or(asked, usual), nil
}

// isPlacedByName reports whether only its name decides about the broker group of a new topic. That is so for a topic
// with a deduplication window, unless it is ordered: two attempts at the same time must never give it two groups.
func isPlacedByName(cfg *protocol.TopicConfig) bool { return hasWindow(cfg) && !IsOrdered(cfg) }

// ChooseGroups is like topicplace.Groups.Choose, but see isPlacedByName.
func ChooseGroups(groups topicplace.Groups, cfg *protocol.TopicConfig, count int, present []string) []string {
	if len(present) == 0 && isPlacedByName(cfg) {
		return []string{route.Home(groups.Names(), cfg.TopicName)}
	}
	return groups.Choose(cfg.TopicName, count, present)
}

// ChooseMasters returns the masters of a target that should have a topic. present lists the broker groups that are
// known to have it.
func ChooseMasters(
	ctx context.Context, a *admin.Conn, t admin.Target, cfg *protocol.TopicConfig, present []string,
) ([]admin.Broker, error) {
	if !t.IsWhole() && t.TopicGroups != 0 {
		return nil, admin.Invalid("topic %s: give either a broker or a number of broker groups", cfg.TopicName)
	}
	masters, err := a.Masters(ctx, t)
	if err != nil {
		return nil, err
	}
	count, err := GroupCount(cfg, t.TopicGroups, a.UsualTopicGroups())
	if err != nil {
		return nil, err
	}
	if !t.IsWhole() || len(masters)+len(a.Absent(t)) <= count {
		return masters, nil
	}
	chosen := present
	if len(present) < count {
		var groups topicplace.Groups
		if isPlacedByName(cfg) {
			for _, b := range masters {
				groups = append(groups, topicplace.Group{Name: b.Name})
			}
		} else {
			groups = ReadGroups(ctx, a, masters)
		}
		// The route lacks the groups that are down, and those on which somebody else is creating the topic right now.
		defined, _ := a.DefinedTopic(ctx, masters, cfg.TopicName)
		chosen = ChooseGroups(groups, cfg, count, slices.AppendSeq(slices.Clone(present), maps.Keys(defined)))
	}
	return slices.DeleteFunc(masters, func(b admin.Broker) bool { return !slices.Contains(chosen, b.Name) }), nil
}

// ScaleDefaultQueues gives a new ordered topic as many queues as another topic would have on all its broker groups
// together. It is for a topic whose number of queues nobody has chosen.
func ScaleDefaultQueues(ctx context.Context, a *admin.Conn, t admin.Target, cfg *protocol.TopicConfig) error {
	if !IsOrdered(cfg) {
		return nil
	}
	masters, err := a.Masters(ctx, t)
	cfg.WriteQueueNums *= int32(min(max(len(masters), 1), a.UsualTopicGroups()))
	cfg.ReadQueueNums = cfg.WriteQueueNums
	return err
}

// DescribeGroup returns a broker group with the given settings and topics of applications. Its load is the number of
// its writable queues.
func DescribeGroup(name, rack string, settings map[string]string, topics []*protocol.TopicConfig) topicplace.Group {
	perm, err := strconv.ParseInt(settings["brokerPermission"], 10, 32)
	g := topicplace.Group{Name: name, Rack: rack, Closed: err == nil && !protocol.CanWrite(int32(perm))}
	for _, c := range topics {
		g.Load += int64(c.WriteQueueNums)
	}
	return g
}

// Racks returns the rack of each broker group's master, by the name of the group.
func Racks(info *protocol.ClusterInfo) map[string]string {
	racks := map[string]string{}
	for name, b := range info.BrokerAddrTable {
		if b != nil {
			racks[name] = b.ZoneName
		}
	}
	return racks
}

// ReadGroups describes the broker groups of some masters. A group whose master does not answer counts as closed. If the
// user lacks the right to ask for topics, the groups have no load.
func ReadGroups(ctx context.Context, a *admin.Conn, masters []admin.Broker) topicplace.Groups {
	info, err := a.Clusters(ctx)
	if err != nil {
		info = new(protocol.ClusterInfo)
	}
	racks := Racks(info)
	described, _ := admin.Each("ask for the topics", masters, func(b admin.Broker) (*topicplace.Group, error) {
		req := &remoting.Command{Code: protocol.GetAllTopicConfig}
		all, err := admin.Fetch[protocol.TopicConfigWrapper](ctx, a, b.Addr, req, "the topics")
		if admin.IsCode(err, protocol.NoPermission) {
			all = new(protocol.TopicConfigWrapper)
		} else if err != nil {
			return nil, err
		}
		maps.DeleteFunc(all.TopicConfigTable, func(name string, c *protocol.TopicConfig) bool {
			return c == nil || OfSystem(name, info)
		})
		settings, _ := a.SettingsAt(ctx, admin.NodeSettings(admin.Node{Broker: b}))
		return new(DescribeGroup(b.Name, racks[b.Name], settings, slices.Collect(maps.Values(all.TopicConfigTable)))), nil
	})
	groups := make(topicplace.Groups, len(masters))
	for i, b := range masters {
		groups[i] = *cmp.Or(described[i], &topicplace.Group{Name: b.Name, Rack: racks[b.Name], Closed: true})
	}
	return groups
}
