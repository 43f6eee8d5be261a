// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package groupadmin

// Messages arrive while a user reads a plan. This file keeps the plan's execution from skipping them.

import (
	"context"
	"fmt"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

func (c *OffsetChange) boundName() string {
	return fmt.Sprintf("offset %s %s:%d", c.Topic, c.Broker.Name, c.QueueID)
}

func (c *OffsetChange) timeName() string { return "time " + c.Broker.Name }

// Fix makes SetOffsets use the plan's offsets, where brokers would otherwise calculate them again. It returns the
// numbers with which Confine limits a later plan, by name.
func (p *OffsetPlan) Fix() map[string]int64 {
	p.fixed = true
	bounds := map[string]int64{}
	for i := range p.Changes {
		c := &p.Changes[i]
		bounds[c.boundName()] = c.To
		if c.afterNewest != 0 {
			bounds[c.timeName()] = c.afterNewest
		}
	}
	return bounds
}

// Confine keeps a plan from moving a group further than an earlier plan of the same change. bound returns the numbers
// that Fix has returned for that plan. A group that has passed an earlier offset by itself stays where it is.
func (p *OffsetPlan) Confine(ctx context.Context, a *admin.Conn, bound func(name string) (int64, bool)) error {
	for i := range p.Changes {
		c := &p.Changes[i]
		limit, found := bound(c.boundName())
		if from := c.ofSlowest().From; !found || c.To >= from {
			limit = max(limit, from)
		}
		limit = max(limit, c.First)
		if c.To <= limit {
			continue
		}
		newest, known := bound(c.timeName())
		if c.lite != nil {
			if err := c.confineLite(ctx, a, newest); err != nil {
				return err
			}
			continue
		}
		c.To = limit
		if known && p.at != nil && *p.at == latest {
			if p.until == nil {
				p.until = map[string]int64{}
			}
			p.until[c.Broker.Name] = newest
		}
	}
	for i := range p.Changes { // A further plan must keep the earlier time.
		if until, found := p.until[p.Changes[i].Broker.Name]; found {
			p.Changes[i].afterNewest = until
		}
	}
	return nil
}

// confineLite replaces a move of a lite group to the end with one to a time, in ms. A time of 0 is unknown.
func (c *OffsetChange) confineLite(ctx context.Context, a *admin.Conn, until int64) error {
	h := c.lite.request
	if until == 0 || h.Timestamp != latest {
		return nil
	}
	h.Timestamp = until
	var earlier OffsetPlan
	if err := earlier.addLite(ctx, a, []queueState{{broker: c.Broker, end: c.End, afterNewest: until}}, h); err != nil {
		return err
	}
	*c = earlier.Changes[0]
	return nil
}

// byTime returns the time and the body of a request that resets all queues of a topic at one broker. The body has the
// offsets of a fixed plan. Brokers that ignore it get a time that selects the same messages, except within a millisecond.
func (p *OffsetPlan) byTime(changes []*OffsetChange) (at int64, body []byte) {
	at = *p.at
	if until, found := p.until[changes[0].Broker.Name]; found {
		at = until
	}
	if !p.fixed || at == 0 {
		return at, nil
	}
	planned := protocol.ResetOffsetBody{OffsetTable: map[protocol.MessageQueue]int64{}}
	for _, c := range changes {
		if c.To >= c.From {
			planned.OffsetTable[protocol.MessageQueue{BrokerName: c.Broker.Name, QueueID: c.QueueID, Topic: c.Topic}] = c.To
		}
	}
	return at, javajson.Marshal(&planned, javajson.Bare)
}

// afterNewest returns the time after the newest message in some queues, in ms. It is 0 if a broker does not know the
// time of a message.
func afterNewest(queues map[protocol.MessageQueue]protocol.TopicOffset) int64 {
	newest := int64(0)
	for _, q := range queues {
		if q.MaxOffset > q.MinOffset && q.LastUpdateTimestamp <= 0 {
			return 0
		}
		newest = max(newest, q.LastUpdateTimestamp)
	}
	return newest + 1
}
