// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package admin

import (
	"github.com/goddard-mq/goddard/internal/broker/consume/canary"
	"github.com/goddard-mq/goddard/internal/broker/consume/grouprate"
	"github.com/goddard-mq/goddard/internal/broker/consume/pop"
	"github.com/goddard-mq/goddard/internal/broker/handler"
	"github.com/goddard-mq/goddard/internal/broker/table/group"
	"github.com/goddard-mq/goddard/internal/broker/upkeep/hold"
	"github.com/goddard-mq/goddard/internal/broker/view/groupcheck"
	"github.com/goddard-mq/goddard/internal/broker/view/groupview"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// GroupCheckHandler serves CHECK_CONSUMER_GROUPS (900001), a request of Goddard's own. It returns the faults that the last
// check of consumer groups found.
type GroupCheckHandler struct {
	Checker *groupcheck.Checker
	Groups  *group.Table
	Rates   *grouprate.Limiter
	Pop     *pop.Service
	Canary  *canary.Service
	View    *groupview.View
	Holds   *hold.Service
}

// Serve serves protocol.CheckConsumerGroups.
func (h *GroupCheckHandler) Serve(x *remoting.Exchange) (*remoting.Command, error) {
	var req protocol.CheckGroupsHeader
	if err := header.Decode(x.Request.Fields, &req); err != nil {
		return nil, err
	}
	// The last check may have been made as a slave, or before a blocking message was skipped.
	if h.Pop.TakesOver() || h.Checker.Count(protocol.FaultBlockingMessage) > 0 {
		h.Checker.RecheckHeads()
	}
	result := h.Checker.Faults(req.Group)
	if req.Rosters {
		result.Rosters = h.Checker.Rosters(req.Group)
	}
	result.Throttled = h.Rates.Throttled(req.Group)
	result.Lanes = h.Canary.Status(req.Group)
	result.Dropped = h.View.DroppedTopics(req.Group)
	result.Unattended = append(result.Unattended, h.Holds.Unattended(x.Context(), req.Group)...)
	result.Stopped = stoppedGroups(h.Groups, req.Group)
	if paused := pausedMembers(h.Groups, req.Group); len(paused) > 0 {
		result.Paused = paused
	}
	return handler.JSON(result), nil
}

// stoppedGroups returns protocol.GroupCheck.Stopped for one group, or for all if name is "".
func stoppedGroups(groups *group.Table, name string) (stopped []string) {
	list := []*group.Config{groups.Get(name)}
	if name == "" {
		_, list = groups.All()
	}
	for _, g := range list {
		if g != nil && !g.ConsumeEnable {
			stopped = append(stopped, g.GroupName)
		}
	}
	return stopped
}
