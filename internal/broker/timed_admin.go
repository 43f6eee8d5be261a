// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package broker

// RECALL_MESSAGE (370), LIST_TIMERS (900003), CANCEL_TIMER (900004).

import (
	"cmp"
	"context"
	"fmt"

	"github.com/goddard-mq/goddard/internal/broker/deferred/timer"
	"github.com/goddard-mq/goddard/internal/broker/produce"
	"github.com/goddard-mq/goddard/internal/broker/table/topic"
	"github.com/goddard-mq/goddard/internal/config"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// timerHandler serves requests about timed messages, on the query pool: they read messages and wait for the disk.
type timerHandler struct {
	cfg    *config.Live[Config]
	role   produce.Role
	sender *produce.Sender
	topics *topic.Table
	timers *timer.Scheduler
}

func (b *Broker) timerHandler() *timerHandler {
	return &timerHandler{cfg: b.cfg, role: b.role, sender: b.sender, topics: b.topics, timers: b.timers}
}

// recall cancels a timed message for a client.
func (h *timerHandler) recall(x *remoting.Exchange) (*remoting.Command, error) {
	return cancelTimer(x, h.sender.Recall)
}

// cancel cancels a timed message for an administrator.
func (h *timerHandler) cancel(x *remoting.Exchange) (*remoting.Command, error) {
	return cancelTimer(x, h.sender.CancelTimer)
}

type cancelFunc func(context.Context, *protocol.RecallMessageHeader, produce.Origin) (*protocol.RecallMessageResponse, error)

func cancelTimer(x *remoting.Exchange, cancel cancelFunc) (*remoting.Command, error) {
	var req protocol.RecallMessageHeader
	if err := header.Decode(x.Request.Fields, &req); err != nil {
		return nil, err
	}
	ctx, done := whileConnected(x.Conn)
	defer done()
	resp, err := cancel(ctx, &req, originOf(x, false))
	if err != nil {
		return nil, err
	}
	return &remoting.Command{Code: protocol.Success, Header: header.Of(resp)}, nil
}

// maxTimers is the most timed messages in a response.
const maxTimers = 10_000

// list returns timed messages that are not delivered yet.
func (h *timerHandler) list(x *remoting.Exchange) (*remoting.Command, error) {
	var req protocol.ListTimersHeader
	if err := header.Decode(x.Request.Fields, &req); err != nil {
		return nil, err
	}
	if !h.role.IsMaster() {
		return nil, protocol.Errorf(protocol.SlaveNotAvailable, "a slave does not deliver timed messages; send the request to the master")
	}
	ctx, done := whileConnected(x.Conn)
	defer done()
	most := min(cmp.Or(max(int(req.Max), 0), 1000), maxTimers)
	found, more, err := h.timers.List(ctx, req.Topic, req.From, req.FromOffset, most)
	if err != nil {
		return nil, fmt.Errorf("list timed messages: %w", err)
	}
	body := protocol.TimerList{Topics: map[string]int64{}, Timers: make([]protocol.PendingTimer, len(found)), More: more}
	for _, p := range found {
		if h.topics.Get(p.Topic) != nil {
			body.Topics[p.Topic]++
		}
	}
	for topic, n := range h.pendingTimers() {
		body.Topics[topic] = max(body.Topics[topic], n) // the list is exact, and a count may be too low
	}
	for _, n := range body.Topics {
		body.Total += n
	}
	broker := h.cfg.Load().Identity.Name
	for i, p := range found {
		body.Timers[i] = protocol.PendingTimer{
			Topic: p.Topic, UniqueID: p.UniqueID, Keys: p.Keys, DeliverAt: p.Due, StoreTimestamp: p.StoreTimestamp, PhysicalOffset: p.PhysicalOffset,
			RecallHandle: protocol.RecallHandle{Topic: p.Topic, Broker: broker, DeliverAt: produce.RecallTime(p.Slot), ID: p.UniqueID}.String(),
		}
	}
	return &remoting.Command{Code: protocol.Success, Body: javajson.Marshal(&body, javajson.Bare)}, nil
}

// deletedTopic stands for topics that no longer exist.
const deletedTopic = "(deleted)"

// pendingTimers returns the number of timed messages that are not delivered yet, by topic.
func (h *timerHandler) pendingTimers() map[string]int64 {
	counts := h.timers.Counts()
	byTopic := make(map[string]int64, len(counts))
	_, topics := h.topics.All()
	for _, t := range topics {
		if n, ok := counts[message.HashString([]byte(t.TopicName))]; ok {
			byTopic[t.TopicName] = n
			delete(counts, message.HashString([]byte(t.TopicName)))
		}
	}
	for _, n := range counts {
		byTopic[deletedTopic] += n
	}
	return byTopic
}
