// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package console

import (
	"github.com/goddard-mq/goddard/internal/observe/lagtrend"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// groupFault is a fault of a consumer group at one broker.
type groupFault struct {
	protocol.GroupFault
	Broker string
}

// faultText returns the description of a fault.
func (c *call) faultText(f groupFault) string {
	if f.Rates == nil {
		return f.Text
	}
	text := c.say("The group falls behind in topic %s at %s.", f.Topic, f.Broker) + " " +
		c.say("Messages arrive faster than they are consumed: %s per second in, %s out.", rate(f.Rates.In), rate(f.Rates.Out))
	if !f.Rates.Hindered {
		text += " " + c.say("More members or faster handlers help.")
	}
	return text
}

// consumption identifies a group that consumes a topic at a broker.
type consumption struct{ group, topic, broker string }

// javaTrends applies the brokers' rule for groups that fall behind on behalf of Java brokers, which check no groups.
type javaTrends map[consumption]*lagtrend.Trend

// observe takes the progress of all groups, adds the groups that fall behind to s.Faults, and returns the new trends.
func (old javaTrends) observe(s *snapshot, all map[string]map[protocol.MessageQueue]protocol.OffsetWrapper) javaTrends {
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
			if !java[q.BrokerName] || protocol.IsRetryTopic(q.Topic) || isSystemGroup(group) {
				continue
			}
			at := consumption{group, q.Topic, q.BrokerName}
			sum := readings[at]
			readings[at] = lagtrend.Reading{At: s.At, Consumed: sum.Consumed + o.ConsumerOffset, Lag: sum.Lag + o.Lag()}
		}
	}
	next := javaTrends{}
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
			s.Faults = append(s.Faults, groupFault{Broker: at.broker, GroupFault: protocol.GroupFault{
				Kind:    protocol.FaultFallingBehind,
				Group:   at.group,
				Topic:   at.topic,
				Waiting: growth.Lag,
				Rates:   &protocol.LagRates{In: growth.In, Out: growth.Out},
			}})
		}
	}
	return next
}
