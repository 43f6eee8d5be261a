// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package groupops

import (
	"fmt"

	"github.com/goddard-mq/goddard/internal/console/api"
)

// groupOrder selects the order of one list on the page of a group.
type groupOrder struct {
	Sort string `json:"sort" enum:"queues.topic|queues.queue|queues.lag|queues.oldest|queues.member|members.client|members.queues|members.memory|members.rate|members.failed|members.time" doc:"list and column by which it is sorted; default: the queues by lag"`
	api.Ordering
}

func (o groupOrder) sort(c *api.Call, p *GroupPage) {
	api.Sort(c, p.Queues, o.Sort, o.Ordering,
		api.LowestFirst("queues.topic", func(q groupQueue) string { return q.Topic }),
		api.LowestFirst("queues.queue", func(q groupQueue) string { return fmt.Sprintf("%s %010d", q.Broker, q.Queue) }),
		api.HighestFirst("queues.lag", func(q groupQueue) int64 { return q.Lag }),
		api.HighestFirst("queues.oldest", func(q groupQueue) float64 { return q.Behind }),
		api.LowestFirst("queues.member", func(q groupQueue) string { return q.Member }),
	)
	api.Sort(c, p.Consumers, o.Sort, o.Ordering,
		api.LowestFirst("members.client", func(m memberRow) string { return m.Client }),
		api.HighestFirst("members.queues", func(m memberRow) int { return m.Queues }),
		api.HighestFirst("members.memory", func(m memberRow) int64 { return m.Waiting }),
		api.HighestFirst("members.rate", func(m memberRow) float64 { return m.OK }),
		api.HighestFirst("members.failed", func(m memberRow) float64 { return m.Failed }),
		api.HighestFirst("members.time", func(m memberRow) float64 { return m.Took }),
	)
}

// HighestLag returns the lag of the queue that is furthest behind.
func (p *GroupPage) HighestLag() int64 {
	highest := int64(0)
	for i := range p.Queues {
		highest = max(highest, p.Queues[i].Lag)
	}
	return highest
}
