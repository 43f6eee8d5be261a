// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package groupview

// Light message queues (LMQs), and LMQ groups. An LMQ group has a name that begins with %LMQ%, and no stored settings.

import (
	"slices"

	"github.com/goddard-mq/goddard/internal/broker/table/group"
	"github.com/goddard-mq/goddard/internal/broker/table/offset"
	"github.com/goddard-mq/goddard/internal/broker/view/groupview/lightlag"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// LightProgress implements lightlag.Deps.Progress.
func (v *View) LightProgress(o offset.LightOffset) lightlag.Sum {
	if _, end := v.Store.QueueRange(o.Queue, 0); o.Committed >= end {
		return lightlag.Sum{Queues: 1, End: max(end, 0)}
	}
	q := v.Queue(o.Group, o.Queue, 0)
	sum := lightlag.Sum{Queues: 1, End: q.End, Unread: q.Unread(), InFlight: q.InFlight}
	if q.Popped {
		sum.Popped = 1
	}
	return sum
}

// LightGroups refreshes v.Light, and returns the sorted LMQ groups that have members or offsets. omitted is the number
// of groups that are left out because of protocol.MaxLightGroups. These groups have the fewest unread messages.
func (v *View) LightGroups() (names []string, omitted int) {
	if !v.Topics.Exists(protocol.AllLightQueues) { // enableLmq is off
		return nil, 0
	}
	v.Light.Refresh()
	names, omitted = v.Light.Groups(protocol.MaxLightGroups)
	names = append(names, v.Offsets.LightGroupsOfTopics()...)
	v.Members.EachConsumers(func(c *group.Consumers) {
		if protocol.IsLMQ(c.Group) {
			names = append(names, c.Group)
		}
	})
	slices.Sort(names)
	names = slices.Compact(names)
	for _, name := range names {
		if v.Light.Sum(name).Queues > 0 {
			omitted--
		}
	}
	return names, max(omitted, 0)
}

// GroupNames returns the sorted names of the groups with stored settings. With light, it adds those of LightGroups.
func (v *View) GroupNames(light bool) (names []string) {
	if light {
		names, _ = v.LightGroups()
	}
	_, stored := v.Groups.All()
	for _, g := range stored {
		names = append(names, g.GroupName)
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// hasMoreLightQueues reports whether a group has offsets in more than n light message queues.
func (v *View) hasMoreLightQueues(group string, n int) bool {
	for range v.Offsets.LightQueuesOf(group) {
		if n == 0 {
			return true
		}
		n--
	}
	return false
}

// SummedTopicsOf is TopicsOf with the unstarted topics. But if the group has offsets in more than maxLight light
// message queues, protocol.AllLightQueues stands for these queues.
func (v *View) SummedTopicsOf(group string, maxLight int) []string {
	g := v.Groups.Get(group)
	if (g != nil && g.LiteParent() != "") || !v.hasMoreLightQueues(group, maxLight) {
		return v.TopicsOf(group, true)
	}
	names := append(v.Offsets.TopicsWithoutLight(group), protocol.AllLightQueues)
	for _, name := range v.awaited(group) {
		if !v.InLightSum(group, name) {
			names = append(names, name)
		}
	}
	return v.current(group, names)
}

// OverviewTopicsOf is SummedTopicsOf for a list of all groups, in which the queues of an LMQ group are always summed.
func (v *View) OverviewTopicsOf(group string, maxLight int) []string {
	if protocol.IsLMQ(group) {
		maxLight = 0
	}
	return v.SummedTopicsOf(group, maxLight)
}

// OverviewLimit returns the argument maxLight of OverviewTopicsOf for a report with room for a number of rows. The
// light message queues of ordinary groups are summed only if these groups together have more such queues than rows.
func (v *View) OverviewLimit(rows int) int {
	queues := 0
	_, stored := v.Groups.All()
	for _, g := range stored {
		if g.LiteParent() != "" { // All lite topics of the group share one row.
			continue
		}
		for range v.Offsets.LightQueuesOf(g.GroupName) {
			if queues++; queues > rows {
				return protocol.FewLightQueues
			}
		}
	}
	return rows
}

// InLightSum reports whether LightSum includes the progress of a group in a topic.
func (v *View) InLightSum(group, topic string) bool {
	return protocol.IsPlainLMQ(topic) && v.Offsets.Offsets(topic, group) != nil
}

// LightSum returns the progress of a group in its light message queues as that of one queue, as of the last refresh of
// v.Light.
func (v *View) LightSum(group string) Queue {
	sum := v.Light.Sum(group)
	finished := sum.End - sum.Unread
	return Queue{
		Topic:     protocol.AllLightQueues,
		ID:        protocol.AllLiteTopics,
		End:       sum.End,
		Committed: finished,
		Next:      finished,
		Delivered: finished + sum.InFlight,
		InFlight:  sum.InFlight,
		Popped:    sum.Popped > 0,
	}
}

// LightSample returns the progress in up to protocol.FewLightQueues light message queues with unread messages.
func (v *View) LightSample(group string) (queues []Queue) {
	names := v.Offsets.LightQueuesOf(group)
	if v.hasMoreLightQueues(group, protocol.FewLightQueues) {
		names = slices.Values(v.Light.Behind(group, protocol.FewLightQueues))
	}
	for name := range names {
		if q := v.Queue(group, name, 0); q.Unread() > 0 {
			queues = append(queues, q)
		}
	}
	return queues
}

// oldestLight returns the store time in ms of the oldest unread message in LightSample, or 0. It may read the disk.
func (v *View) oldestLight(group string) (ms int64) {
	for _, q := range v.LightSample(group) {
		if stored := v.Store.TimeOf(q.Topic, 0, q.Next); stored > 0 && (ms == 0 || stored < ms) {
			ms = stored
		}
	}
	return ms
}
