// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package messageops

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/goddard-mq/goddard/internal/access/namespace"
	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/change"
	"github.com/goddard-mq/goddard/internal/admin/messageadmin"
	"github.com/goddard-mq/goddard/internal/console/api"
	"github.com/goddard-mq/goddard/internal/console/apierror"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

type timerQuery struct {
	Topic string    `json:"topic" doc:"return only messages for this topic; default: all topics"`
	Since time.Time `json:"since" time:"ahead" doc:"return only messages that are due at or after this time; a duration such as 10m counts forward from now"`
	Until time.Time `json:"until" time:"ahead" doc:"return only messages that are due before this time; a duration such as 10m counts forward from now"`

	Cursor string `json:"cursor" doc:"field cursor of the previous response, to get the next page"`

	Sort string `json:"sort" enum:"due|topic|keys|stored" doc:"column by which the list is sorted; default: the earliest delivery first"`
	api.Ordering
}

type TimerList struct {
	Query  timerQuery   `json:"-"`
	Topics []topicCount `json:"topics" doc:"number of waiting timed messages in each topic, regardless of the filters"`
	Timers []timerRow   `json:"timers" doc:"timed messages that match the filters, the earliest delivery first; at most 500"`
	Total  int64        `json:"total" doc:"number of all waiting timed messages, regardless of the filters"`

	Matching int64     `json:"matching,omitempty" doc:"number of timed messages that match the filters; absent if 0, or if more than 500 match a time"`
	Later    time.Time `json:"later,omitzero" doc:"time at which the first message of the next page is due; absent if there is none, or if this page begins at the same time"`
	Cursor   string    `json:"cursor,omitempty" doc:"value to send as the parameter cursor to get the next page; absent if there is none"`

	// RocketMQ's brokers have no request for this list.
	Unknown bool `json:"unknown" doc:"true if the brokers cannot list timed messages; you can still cancel a message with its handle"`
}

// Choices returns the topics that the page offers. The selected one stays after its last message has gone.
func (l *TimerList) Choices() []topicCount {
	if l.Query.Topic == "" || slices.ContainsFunc(l.Topics, func(t topicCount) bool { return t.Topic == l.Query.Topic }) {
		return l.Topics
	}
	return append([]topicCount{{Topic: l.Query.Topic}}, l.Topics...)
}

type topicCount struct {
	Topic string `json:"topic" doc:"name of the topic"`
	Count int64  `json:"count" doc:"number of timed messages that wait for delivery to the topic"`
}

// Deleted reports whether the count is the sum for topics that no longer exist. Brokers give it a name that no topic can have.
func (t topicCount) Deleted() bool { return t.Count > 0 && protocol.CheckTopic(t.Topic) != nil }

type timerRow struct {
	ID     string    `json:"id" doc:"message id"`
	Place  string    `json:"place" doc:"position of the waiting message in the topic rmq_sys_wheel_timer, in the form broker:log@physicalOffset"`
	Topic  string    `json:"topic" doc:"topic to which the message will be delivered"`
	Keys   string    `json:"keys,omitempty" doc:"keys of the message, separated by spaces; absent if the message has no keys"`
	Due    time.Time `json:"deliverAt" doc:"time at which the message will be delivered"`
	Stored time.Time `json:"stored" doc:"time at which the broker stored the message"`
	Broker string    `json:"broker" doc:"name of the broker"`
	Handle string    `json:"handle" doc:"value for POST /timers/cancel and POST /timers/deliver"`
}

// Path returns the path of the message's page.
func (t timerRow) Path() string {
	return (&MessageRow{Topic: protocol.TopicWheelTimer, Place: t.Place}).Path()
}

// timer returns the waiting message with a recall handle.
func timer(ctx context.Context, c *api.Call, h protocol.RecallHandle) (*messageadmin.Timer, error) {
	// The time in the handle is rounded.
	around := messageadmin.TimerQuery{Topic: h.Topic, From: time.UnixMilli(h.DeliverAt).Add(-2 * time.Second), Until: time.UnixMilli(h.DeliverAt).Add(2 * time.Second)}
	timers, err := messageadmin.Timers(ctx, c.Admin, admin.Target{Cluster: c.Target.Cluster, Broker: h.Broker}, around)
	if i := slices.IndexFunc(timers, func(t messageadmin.Timer) bool { return t.UniqueID == h.ID }); i >= 0 {
		return &timers[i], nil
	}
	return nil, cmp.Or(err, messageadmin.ErrNoTimer)
}

// maxTimers is the number of timed messages in a list.
const maxTimers = 500

// timerCursor is the format of a cursor: the time of delivery, the physical offset and the broker.
const timerCursor = "%d:%d:%s"

func ListTimers(ctx context.Context, c *api.Call, in *timerQuery) (*TimerList, error) {
	list := &TimerList{Query: *in, Timers: []timerRow{}, Topics: []topicCount{}}
	counts, err := messageadmin.TimerCounts(ctx, c.Admin, c.Target, c.Namespace)
	if errors.Is(err, messageadmin.ErrNoTimerList) {
		list.Unknown = true
		return list, nil
	}
	if err = c.Partial(err); err != nil {
		return nil, err
	}
	for _, topic := range slices.Sorted(maps.Keys(counts)) {
		list.Topics = append(list.Topics, topicCount{topic, counts[topic]})
		list.Total += counts[topic]
	}
	query := messageadmin.TimerQuery{Namespace: c.Namespace, Topic: in.Topic, From: in.Since, Until: in.Until, Max: maxTimers + 1}
	if in.Cursor != "" {
		start := &messageadmin.TimerPlace{}
		if _, err := fmt.Sscanf(in.Cursor, timerCursor, &start.DeliverAt, &start.PhysicalOffset, &start.Broker); err != nil {
			return nil, apierror.BadParameter("cursor", err)
		}
		query.Start = start
	}
	timers, err := messageadmin.Timers(ctx, c.Admin, c.Target, query)
	if err = c.Partial(err); err != nil {
		return nil, err
	}
	for _, t := range timers[:min(len(timers), maxTimers)] {
		list.Timers = append(list.Timers, timerRow{t.UniqueID, LogPlace(t.Broker.Name, t.PhysicalOffset), t.Topic, t.Keys, time.UnixMilli(t.DeliverAt), time.UnixMilli(t.StoreTimestamp), t.Broker.Name, t.RecallHandle})
	}
	api.Sort(c, list.Timers, in.Sort, in.Ordering,
		api.LowestFirst("due", func(t timerRow) int64 { return t.Due.UnixMilli() }),
		api.LowestFirst("topic", func(t timerRow) string { return t.Topic }),
		api.LowestFirst("keys", func(t timerRow) string { return t.Keys }),
		api.HighestFirst("stored", func(t timerRow) int64 { return t.Stored.UnixMilli() }),
	)
	if in.Since.IsZero() && in.Until.IsZero() && (len(timers) > maxTimers || in.Cursor != "") {
		list.Matching = cmp.Or(counts[in.Topic], list.Total)
	} else if len(timers) <= maxTimers && in.Cursor == "" {
		list.Matching = int64(len(timers))
	}
	if len(timers) <= maxTimers {
		return list, nil
	}
	c.WarnCut(c.Say("The list has only the next %d messages.", maxTimers), in.Sort)
	next := timers[maxTimers].Place()
	list.Cursor = fmt.Sprintf(timerCursor, next.DeliverAt, next.PhysicalOffset, next.Broker)
	if next.DeliverAt > timers[0].DeliverAt { // Otherwise a page that begins at this time would be this one.
		list.Later = time.UnixMilli(next.DeliverAt)
	}
	return list, nil
}

type timerHandle struct {
	Handle string `json:"handle" need:"true" secret:"true" doc:"handle of the message, from the list of timed messages or from the response to sending the message"`
}

// noteTimer checks that a handle belongs to the caller's namespace, and describes its message for the audit log.
func noteTimer(ctx context.Context, c *api.Call, in *timerHandle) error {
	h, err := protocol.ParseRecallHandle(in.Handle)
	if err != nil {
		return apierror.Invalid("handle: %v", err)
	}
	if !namespace.Contains(c.Namespace, h.Topic) {
		return messageadmin.ErrNoTimer
	}
	c.Note("topic", h.Topic)
	c.Note("id", h.ID)
	c.Note("deliverAt", time.UnixMilli(h.DeliverAt).UTC().Format(time.RFC3339))
	if t, err := timer(ctx, c, h); err == nil && t.Keys != "" {
		c.Note("keys", t.Keys)
	}
	return nil
}

type timerCancellation struct {
	timerHandle
	api.Confirming
}

func CancelTimer(ctx context.Context, c *api.Call, in *timerCancellation) (*api.Done, error) {
	if err := noteTimer(ctx, c, &in.timerHandle); err != nil {
		return nil, err
	}
	if _, err := c.Approve(ctx, &change.Known{Name: "cancel " + in.Handle, Loss: change.LostTimed(1)}, in.Confirming); err != nil {
		return nil, err
	}
	if err := messageadmin.CancelTimer(ctx, c.Admin, c.Target, in.Handle); err != nil {
		return nil, err
	}
	return &api.Done{Message: c.Say("The message will not be delivered.")}, nil
}

func DeliverTimer(ctx context.Context, c *api.Call, in *timerHandle) (*api.Done, error) {
	if err := noteTimer(ctx, c, in); err != nil {
		return nil, err
	}
	if err := messageadmin.DeliverTimer(ctx, c.Admin, c.Target, in.Handle); err != nil {
		return nil, err
	}
	return &api.Done{Message: c.Say("The message was delivered.")}, nil
}
