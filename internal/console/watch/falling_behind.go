// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package watch

import (
	"github.com/goddard-mq/goddard/internal/admin/groupcause"
	"github.com/goddard-mq/goddard/internal/console/naming"
	"github.com/goddard-mq/goddard/internal/observe/lagtrend"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// consumption identifies a group that consumes a topic at a broker.
type consumption struct{ group, topic, broker string }

// JavaTrends applies the brokers' rule for groups that fall behind on behalf of Java brokers, which check no groups.
type JavaTrends map[consumption]*lagtrend.Trend

// Observe takes the progress of all groups, adds the groups that fall behind to s.Faults, and returns the new trends.
func (old JavaTrends) Observe(s *Snapshot, all map[string]map[protocol.MessageQueue]protocol.OffsetWrapper) JavaTrends {
	java := map[string]bool{}
	for i := range s.Nodes {
		if n := &s.Nodes[i]; n.ID == 0 && n.Table != nil && n.Table[protocol.GoddardVersionKey] == "" {
			java[n.Name] = true
		}
	}
	if len(java) == 0 {
		return nil
	}
	readings := map[consumption]lagtrend.Reading{}
	for group, queues := range all {
		for q, o := range queues {
			if !java[q.BrokerName] || protocol.IsRetryTopic(q.Topic) || naming.IsSystemGroup(group) {
				continue
			}
			at := consumption{group, q.Topic, q.BrokerName}
			sum := readings[at]
			readings[at] = lagtrend.Reading{At: s.At, Consumed: sum.Consumed + o.ConsumerOffset, Lag: sum.Lag + o.Lag()}
		}
	}
	next := JavaTrends{}
	for at, r := range readings {
		trend := old[at]
		if trend == nil {
			trend = new(lagtrend.Trend)
		}
		next[at] = trend
		if trend.Due(r.At, lagtrend.DefaultWindow) {
			trend.Add(r)
		}
		if growth, behind := trend.FallsBehind(); behind {
			fault := protocol.GroupFault{
				Kind:    protocol.FaultFallingBehind,
				Group:   at.group,
				Topic:   at.topic,
				Waiting: growth.Lag,
				Rates:   &protocol.LagRates{In: growth.In, Out: growth.Out},
			}
			s.Faults = append(s.Faults, groupcause.Cause{GroupFault: fault, Broker: at.broker})
		}
	}
	return next
}
