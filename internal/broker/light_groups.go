// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package broker

// Groups of light message queues: GET_ALL_SUBSCRIPTIONGROUP_CONFIG (201) with the field goddardLight.

import (
	"github.com/goddard-mq/goddard/internal/broker/state"
	"github.com/goddard-mq/goddard/internal/broker/table/group"
	"github.com/goddard-mq/goddard/internal/broker/view/groupview"
	"github.com/goddard-mq/goddard/internal/broker/view/groupview/lightlag"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// newLightLag returns a tracker that follows all changes of light message queues and of their offsets.
func newLightLag(view *groupview.View, tables *state.State, leads func() bool) *lightlag.Tracker {
	t := lightlag.New(lightlag.Deps{Offsets: view.Offsets.LightOffsets, Progress: view.LightProgress, Leads: leads})
	view.Offsets.OnLightChange(t.Changed)
	tables.Add(state.Component{
		Name: "lag in light queues",
		Wake: func(a store.Arrival) { t.Changed(a.Topic) },
		Expired: func(removals []store.Removal, _ store.Cause) {
			for _, r := range removals {
				t.Changed(r.Topic)
			}
		},
		QueuesRemoved: func(topics []string) {
			for _, name := range topics {
				t.Changed(name)
			}
		},
	})
	return t
}

// listLight returns the LMQ groups that are in use. It may block, so groupHandler.all passes the request on to a pool.
func (h *groupHandler) listLight(*remoting.Exchange) (*remoting.Command, error) {
	names, omitted := h.view.LightGroups()
	table := make(map[string]*group.Config, len(names))
	for _, name := range names {
		table[name] = protocol.NewSubscriptionGroupConfig(name)
	}
	answer := jsonAnswer(protocol.SubscriptionGroupWrapper{DataVersion: h.groups.Version(), SubscriptionGroupTable: table})
	answer.Header = header.Of(protocol.AllGroupConfigResponse{TotalGroupNum: int32(len(names)), Omitted: int32(omitted)})
	return answer, nil
}
