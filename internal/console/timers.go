// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package console

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/messageadmin"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

type timerQuery struct {
	Topic string    `json:"topic"`
	Since time.Time `json:"since" time:"ahead" doc:"delivery then or later"`
	Until time.Time `json:"until" time:"ahead" doc:"delivery before"`
}

type timerList struct {
	Query  timerQuery   `json:"-"`
	Topics []topicCount `json:"topics" doc:"number of timed messages by topic"`
	Timers []timerRow   `json:"timers" doc:"the next one first; at most 500"`
	Total  int64        `json:"total"`
	// RocketMQ's brokers have no request for this list.
	Unknown bool `json:"unknown" doc:"the brokers cannot list timed messages; single ones can be cancelled by their handle"`
}

type topicCount struct {
	Topic string `json:"topic"`
	Count int64  `json:"count"`
}

type timerRow struct {
	ID     string    `json:"id"`
	Place  string    `json:"place" doc:"of the waiting message, in topic rmq_sys_wheel_timer"`
	Topic  string    `json:"topic"`
	Keys   string    `json:"keys,omitempty"`
	Due    time.Time `json:"deliverAt"`
	Stored time.Time `json:"stored"`
	Broker string    `json:"broker"`
	Handle string    `json:"handle" doc:"cancels the message"`
}

// Path returns the path of the message's page.
func (t timerRow) Path() string {
	return (&messageRow{Topic: protocol.TopicWheelTimer, Place: t.Place}).Path()
}

// timer returns the waiting message with a recall handle.
func (c *call) timer(ctx context.Context, h protocol.RecallHandle) (*messageadmin.Timer, error) {
	// The time in the handle is rounded.
	around := messageadmin.TimerQuery{Topic: h.Topic, From: time.UnixMilli(h.DeliverAt).Add(-2 * time.Second), Until: time.UnixMilli(h.DeliverAt).Add(2 * time.Second)}
	timers, err := messageadmin.Timers(ctx, c.admin, admin.Target{Cluster: c.target.Cluster, Broker: h.Broker}, around)
	if i := slices.IndexFunc(timers, func(t messageadmin.Timer) bool { return t.UniqueID == h.ID }); i >= 0 {
		return &timers[i], nil
	}
	return nil, cmp.Or(err, messageadmin.ErrNoTimer)
}

// maxTimers is the number of timed messages and of transactions in a list.
const maxTimers = 500

func listTimers(ctx context.Context, c *call, in *timerQuery) (*timerList, error) {
	list := &timerList{Query: *in, Timers: []timerRow{}, Topics: []topicCount{}}
	counts, err := messageadmin.TimerCounts(ctx, c.admin, c.target)
	if errors.Is(err, messageadmin.ErrNoTimerList) {
		list.Unknown = true
		return list, nil
	}
	if err = c.partial(err); err != nil {
		return nil, err
	}
	for _, topic := range slices.Sorted(maps.Keys(counts)) {
		list.Topics = append(list.Topics, topicCount{topic, counts[topic]})
		list.Total += counts[topic]
	}
	timers, err := messageadmin.Timers(ctx, c.admin, c.target, messageadmin.TimerQuery{Topic: in.Topic, From: in.Since, Until: in.Until, Max: maxTimers})
	if err = c.partial(err); err != nil {
		return nil, err
	}
	for _, t := range timers[:min(len(timers), maxTimers)] {
		list.Timers = append(list.Timers, timerRow{t.UniqueID, logPlace(t.Broker.Name, t.PhysicalOffset), t.Topic, t.Keys, time.UnixMilli(t.DeliverAt), time.UnixMilli(t.StoreTimestamp), t.Broker.Name, t.RecallHandle})
	}
	return list, nil
}

type timerHandle struct {
	Handle string `json:"handle" need:"true" secret:"true" doc:"from the list of timed messages, or from the sender's result"`
}

func cancelTimer(ctx context.Context, c *call, in *timerHandle) (*done, error) {
	h, err := protocol.ParseRecallHandle(in.Handle)
	if err != nil {
		return nil, invalid("handle: %v", err)
	}
	c.note("topic", h.Topic)
	c.note("id", h.ID)
	c.note("deliverAt", time.UnixMilli(h.DeliverAt).UTC().Format(time.RFC3339))
	if t, err := c.timer(ctx, h); err == nil && t.Keys != "" {
		c.note("keys", t.Keys)
	}
	if err := messageadmin.CancelTimer(ctx, c.admin, c.target, in.Handle); err != nil {
		return nil, err
	}
	return &done{Message: c.say("The message will not be delivered.")}, nil
}
