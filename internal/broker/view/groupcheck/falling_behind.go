// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package groupcheck

import (
	"fmt"
	"maps"
	"slices"

	"github.com/goddard-mq/goddard/internal/observe/lagtrend"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// checkTrends finds the topics in which a group falls behind. hindered is true if the group has another fault.
func (p *pass) checkTrends(g *Group, s *groupState, hindered bool) {
	maps.DeleteFunc(s.trends, func(topic string, _ *lagtrend.Trend) bool {
		_, consumed := slices.BinarySearch(g.Consumes, topic)
		return !consumed || p.limits.Behind == 0
	})
	if p.limits.Behind == 0 {
		return
	}
	for _, topic := range g.Consumes {
		trend := s.trendOf(topic)
		if trend.Due(p.now, p.limits.Behind) {
			consumed, lag := p.cfg.Totals(g.Name, topic)
			trend.Add(lagtrend.Reading{At: p.now, Consumed: consumed, Lag: lag})
		}
		growth, behind := trend.FallsBehind()
		if !behind {
			continue
		}
		if _, growth.Lag = p.cfg.Totals(g.Name, topic); growth.Lag == 0 { // caught up or skipped since the last reading
			delete(s.trends, topic)
			continue
		}
		blocked := p.found[key{kind: protocol.FaultBlockingMessage, group: g.Name, topic: topic}] != nil
		p.add(fallingBehind(g, topic, growth, hindered || blocked), "")
	}
}

func (s *groupState) trendOf(topic string) *lagtrend.Trend {
	if s.trends == nil {
		s.trends = map[string]*lagtrend.Trend{}
	}
	if s.trends[topic] == nil {
		s.trends[topic] = new(lagtrend.Trend)
	}
	return s.trends[topic]
}

func fallingBehind(g *Group, topic string, growth lagtrend.Growth, hindered bool) protocol.GroupFault {
	remedy := "more members or faster handlers help"
	switch {
	case hindered:
		remedy = "resolve the other faults of the group first"
	case g.RateLimited:
		remedy = "a quota limits the rate of the group, see 'goddard quota list'"
	}
	return protocol.GroupFault{
		Kind:    protocol.FaultFallingBehind,
		Group:   g.Name,
		Topic:   topic,
		Waiting: growth.Lag,
		Since:   growth.Since.UnixMilli(),
		Rates:   &protocol.LagRates{In: growth.In, Out: growth.Out, Hindered: hindered || g.RateLimited},
		Text: fmt.Sprintf("the group falls behind in topic %s: %.1f messages per second arrive, %.1f are consumed, "+
			"and %d are unread; %s", topic, growth.In, growth.Out, growth.Lag, remedy),
	}
}
