// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package broker

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/goddard-mq/goddard/internal/broker/consume/canary"
	"github.com/goddard-mq/goddard/internal/broker/consume/grouprate"
	"github.com/goddard-mq/goddard/internal/broker/consume/pop"
	"github.com/goddard-mq/goddard/internal/broker/table/group"
	"github.com/goddard-mq/goddard/internal/broker/view/groupcheck"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// groupCheckHandler serves CHECK_CONSUMER_GROUPS (900001), a request of Goddard's own. It returns the faults that the last
// check of consumer groups found.
type groupCheckHandler struct {
	checker *groupcheck.Checker
	groups  *group.Table
	rates   *grouprate.Limiter
	pop     *pop.Service
	canary  *canary.Service
}

func (h *groupCheckHandler) serve(x *remoting.Exchange) (*remoting.Command, error) {
	var req protocol.CheckGroupsHeader
	if err := header.Decode(x.Request.Fields, &req); err != nil {
		return nil, err
	}
	// The last check may have been made as a slave, or before a blocking message was skipped.
	if h.pop.TakesOver() || h.checker.Count(protocol.FaultBlockingMessage) > 0 {
		h.checker.RecheckHeads()
	}
	result := h.checker.Faults(req.Group)
	result.Throttled = h.rates.Throttled(req.Group)
	result.Lanes = h.canary.Status(req.Group)
	if paused := pausedMembers(h.groups, req.Group); len(paused) > 0 {
		result.Paused = paused
	}
	return jsonAnswer(result), nil
}

// groupFaultMetrics returns the faults by group, so that an alert can name the group. It has at most groupcheck.MaxShown series.
func groupFaultMetrics(faults func() []protocol.GroupFault) prometheus.Collector {
	s := &scraped{}
	desc := s.describe("goddard_consumer_group_faults",
		"Faults of each consumer group. Groups without faults have no series.",
		"consumer_group", "kind")
	s.collect = func(out chan<- prometheus.Metric) {
		counts := map[[2]string]int{}
		for _, f := range faults() {
			counts[[2]string{f.Group, f.Kind}]++
		}
		for labels, n := range counts {
			out <- gaugeOf(desc, n, labels[:]...)
		}
	}
	return s
}
