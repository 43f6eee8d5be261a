// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package broker

// PAUSE_MEMBER (900810, Goddard only): an operator takes one member out of a consumer group, or puts it back. The list
// of paused members is an attribute of the group. Packages consume, pop and lite apply it to requests for messages.

import (
	"cmp"
	"context"
	"slices"

	"github.com/goddard-mq/goddard/internal/access/router"
	"github.com/goddard-mq/goddard/internal/broker/converge"
	"github.com/goddard-mq/goddard/internal/broker/group"
	"github.com/goddard-mq/goddard/internal/cluster/metadata"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// pauseHandler serves the request above on the admin lane.
type pauseHandler struct{ *groupHandler }

func (b *Broker) pauseRoute() router.Route {
	return router.Route{
		Code:   protocol.PauseMember,
		Name:   "pause member",
		Access: router.Update.On(router.Group).AtMaster(),
		Handle: pauseHandler{b.newGroupHandler()}.serve,
		Lane:   b.lanes.admin,
	}
}

func (h pauseHandler) serve(x *remoting.Exchange) (*remoting.Command, error) {
	var req protocol.PauseMemberHeader
	if err := header.Decode(x.Request.Fields, &req); err != nil {
		return nil, err
	}
	if err := refuseOnSlave(h.role); err != nil {
		return nil, err
	}
	if !req.Resume {
		// This refuses the pause until the upgrade is finished.
		if err := h.check(protocol.NewSubscriptionGroupConfig(req.Group).WithPausedList(req.Member)); err != nil {
			return nil, err
		}
	}
	pause := func(before *group.Config) (*group.Config, error) {
		// A broker group that lacks the consumer group gets it with the settings of this broker.
		return group.PreviewPause(cmp.Or(before, h.groups.Get(req.Group)), &req)
	}
	settings := edit(req.Group, metadata.GroupConfig, pause,
		func(c *group.Config) []byte { return metadata.GroupSettings(c) })
	change := h.sharing.define(metadata.Groups, req.Group, settings, func() error { return h.groups.Pause(&req) })
	decide := change.decide
	change.decide = func(ctx context.Context, groups []string, all bool) (converge.Decision, error) {
		// A group that was auto-created a moment ago may be missing in the shared metadata.
		h.sharing.master.Report(ctx)
		return decide(ctx, groups, all)
	}
	return h.sharing.serve(x, change)
}

// groupReplaced is called when a consumer group gets new settings. before is nil for a new group. It does not block.
func (b *Broker) groupReplaced(before, after *group.Config) {
	if paused := after.PausedMembers(); !slices.Equal(before.PausedMembers(), paused) {
		b.log.Info("the paused members of a consumer group have changed", "group", after.GroupName, "paused", paused)
		b.members.Notify(after.GroupName)
	}
}

// pausedMembers returns the entries of protocol.AttrPausedMembers by group: for one group, or with "" for all groups.
func pausedMembers(groups *group.Table, only string) map[string][]string {
	list := []*group.Config{groups.Get(only)}
	if only == "" {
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

// keepingPauses returns converge.Edit.Settings for the definition of a group. A definition replaces all settings except
// the paused members, so that applying a file does not put a faulty member back.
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
