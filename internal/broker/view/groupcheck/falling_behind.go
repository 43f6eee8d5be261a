// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package groupcheck

import (
	"fmt"
	"maps"
	"slices"
	"time"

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
		if hindered && p.mostlyStalled(g, s, topic) {
			delete(s.trends, topic) // The observation begins anew when the queues move again.
			continue
		}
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

// mostlyStalled reports whether at least half of a group's lag in a topic is in pulled queues that have not moved for
// the whole time of observation. Such a lag says nothing about the rate at which the group can consume.
func (p *pass) mostlyStalled(g *Group, s *groupState, topic string) bool {
	state := s.topics[topic]
	i := slices.IndexFunc(g.Topics, func(t Topic) bool { return t.Name == topic })
	if i < 0 || state == nil || state.round != p.round || slices.Contains(g.Popped, topic) {
		return false
	}
	var stalled, all int64
	for id, q := range g.Topics[i].Queues {
		all += q.waiting()
		if p.now.Sub(time.Unix(0, state.queues[id].since)) >= p.limits.Behind {
			stalled += q.waiting()
		}
	}
	return 2*stalled >= all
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
