// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// This file handles PAUSE_MEMBER (900810, Goddard only), with which an operator pauses or resumes one member of a
// consumer group. A paused member stays connected, but gets no messages. The list of paused members is an attribute of
// the group. Packages consume, pop and lite check that list when a consumer asks for messages.

package admin

import (
	"cmp"
	"context"

	"github.com/goddard-mq/goddard/internal/broker/replica/metasync"
	"github.com/goddard-mq/goddard/internal/broker/table/group"
	"github.com/goddard-mq/goddard/internal/cluster/metadata"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Pause serves protocol.PauseMember.
func (h *GroupHandler) Pause(x *remoting.Exchange) (*remoting.Command, error) {
	var req protocol.PauseMemberHeader
	if err := header.Decode(x.Request.Fields, &req); err != nil {
		return nil, err
	}
	if err := refuseOnSlave(h.Role); err != nil {
		return nil, err
	}
	if !req.Resume {
		// A Java broker does not support pausing, so pausing is refused until the whole cluster has been upgraded.
		// h.check makes that decision, but it takes the settings of a group, not a request. So give it sample settings
		// in which this member is paused. They are not stored.
		if err := h.Check(protocol.NewSubscriptionGroupConfig(req.Group).WithPausedList(req.Member)); err != nil {
			return nil, err
		}
	}
	// One request can pause or resume the member in several broker groups, each with its own settings for the consumer
	// group. pause takes the old settings in one broker group, and returns the new ones. It stores nothing.
	pause := func(before *group.Config) (*group.Config, error) {
		// A broker group may not have this consumer group yet, and "before" is then nil. In that case, start from the
		// consumer group's settings at the broker that has received the request.
		return group.PreviewPause(cmp.Or(before, h.Groups.Get(req.Group)), &req)
	}
	settings := edit(req.Group, metadata.GroupConfig, pause,
		func(c *group.Config) []byte { return metadata.GroupSettings(c) })
	change := h.Sharing.define(metadata.Groups, req.Group, settings, func() error { return h.Groups.Pause(&req) })
	decide := change.decide
	change.decide = func(ctx context.Context, groups []string, all bool) (metasync.Decision, error) {
		// Report this broker's latest changes to the controllers first. They can record the pause only for a consumer
		// group that they know, and this broker may have auto-created the group a moment ago.
		h.Sharing.Master.Report(ctx)
		return decide(ctx, groups, all)
	}
	return h.Sharing.serve(x, change)
}

// pausedMembers returns the paused members of a consumer group, in a map keyed by the group's name. An empty groupName
// selects all groups. Groups without paused members are left out.
func pausedMembers(groups *group.Table, groupName string) map[string][]string {
	list := []*group.Config{groups.Get(groupName)}
	if groupName == "" {
		_, list = groups.All()
	}
	paused := map[string][]string{}
	for _, g := range list {
		if g.HasPausedMembers() {
			paused[g.GroupName] = g.PausedMembers()
		}
	}
	return paused
}

// keepingPauses returns a function that replaces the settings of a consumer group with c, but keeps the group's paused
// members. The function takes the old settings and returns the new settings, both encoded.
//
// The function is used when an operator applies a file of topic and group definitions. Applying that file must not
// resume a faulty consumer that was paused on purpose.
func keepingPauses(c *group.Config) func([]byte) ([]byte, error) {
	replace := func(before *group.Config) (*group.Config, error) {
		if !before.HasPausedMembers() {
			return c, nil
		}
		return c.WithPausedList(before.Attributes[protocol.AttrPausedMembers]), nil
	}
	return edit(c.GroupName, metadata.GroupConfig, replace,
		func(c *group.Config) []byte { return metadata.GroupSettings(c) })
}
