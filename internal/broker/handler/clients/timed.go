// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// RECALL_MESSAGE (370), LIST_TIMERS (900003), CANCEL_TIMER (900004), DELIVER_TIMER (900404).

package clients

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/brokerconfig"
	"github.com/goddard-mq/goddard/internal/broker/deferred/delay"
	"github.com/goddard-mq/goddard/internal/broker/deferred/timer"
	"github.com/goddard-mq/goddard/internal/broker/handler"
	"github.com/goddard-mq/goddard/internal/broker/produce"
	"github.com/goddard-mq/goddard/internal/broker/table/topic"
	"github.com/goddard-mq/goddard/internal/broker/view/brokermetrics"
	"github.com/goddard-mq/goddard/internal/config"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// TimerHandler serves requests about timed messages, on the query pool: they read messages and wait for the disk.
type TimerHandler struct {
	Config *config.Live[brokerconfig.Config]
	Role   produce.Role
	Sender *produce.Sender
	Topics *topic.Table
	Timers *timer.Scheduler
	Delay  *delay.Scheduler
	Store  *store.Store
}

// Recall cancels a timed message for a client.
func (h *TimerHandler) Recall(x *remoting.Exchange) (*remoting.Command, error) {
	return changeTimer(x, h.Sender.Recall)
}

// Cancel cancels a timed message for an administrator.
func (h *TimerHandler) Cancel(x *remoting.Exchange) (*remoting.Command, error) {
	return changeTimer(x, h.Sender.CancelTimer)
}

// Deliver delivers a timed message before its time.
func (h *TimerHandler) Deliver(x *remoting.Exchange) (*remoting.Command, error) {
	return changeTimer(x, h.Sender.DeliverTimer)
}

type changeFunc func(context.Context, *protocol.RecallMessageHeader, produce.Origin) (*protocol.RecallMessageResponse, error)

func changeTimer(x *remoting.Exchange, change changeFunc) (*remoting.Command, error) {
	var req protocol.RecallMessageHeader
	if err := header.Decode(x.Request.Fields, &req); err != nil {
		return nil, err
	}
	ctx, done := handler.WhileConnected(x.Conn)
	defer done()
	resp, err := change(ctx, &req, originOf(x, false))
	if err != nil {
		return nil, err
	}
	return &remoting.Command{Code: protocol.Success, Header: header.Of(resp)}, nil
}

// maxTimers is the most timed messages in a response.
const maxTimers = 10_000

// List returns timed messages that are not delivered yet.
func (h *TimerHandler) List(x *remoting.Exchange) (*remoting.Command, error) {
	var req protocol.ListTimersHeader
	if err := header.Decode(x.Request.Fields, &req); err != nil {
		return nil, err
	}
	if !h.Role.IsMaster() {
		return nil, protocol.Errorf(protocol.SlaveNotAvailable, "a slave does not deliver timed messages; send the request to the master")
	}
	ctx, done := handler.WhileConnected(x.Conn)
	defer done()
	found, more, err := h.find(ctx, &req)
	if err != nil {
		return nil, fmt.Errorf("list timed messages: %w", err)
	}
	body := protocol.TimerList{Topics: map[string]int64{}, Timers: make([]protocol.PendingTimer, len(found)), More: more}
	for _, p := range found {
		body.Topics[p.Topic]++
	}
	// The list is exact. A count may be too low, and includes the messages of a deleted topic with the same name.
	counts := brokermetrics.PendingTimers(h.Timers, h.Topics)
	if req.Topic != "" { // The caller may have no right to other topics.
		maps.DeleteFunc(counts, func(topic string, _ int64) bool { return topic != req.Topic })
	}
	if isComplete := !more && req.From == 0 && req.FromOffset == 0 && req.UniqueID == ""; isComplete && req.Topic != "" {
		delete(counts, req.Topic)
	}
	for topic, n := range counts {
		body.Topics[topic] = max(body.Topics[topic], n)
	}
	for _, n := range body.Topics {
		body.Total += n
	}
	if req.CountDelayed {
		body.Delayed = h.countDelayed(ctx, req.Topic)
	}
	broker := h.Config.Load().Identity.Name
	for i, p := range found {
		body.Timers[i] = protocol.PendingTimer{
			Topic: p.Topic, UniqueID: p.UniqueID, Keys: p.Keys, DeliverAt: p.Due, StoreTimestamp: p.StoreTimestamp, PhysicalOffset: p.PhysicalOffset,
			RecallHandle: protocol.RecallHandle{Topic: p.Topic, Broker: broker, DeliverAt: produce.RecallTime(p.Slot), ID: p.UniqueID}.String(),
		}
	}
	return &remoting.Command{Code: protocol.Success, Body: javajson.Marshal(&body, javajson.Bare)}, nil
}

// find returns the timed messages for a request, and whether there are more.
func (h *TimerHandler) find(ctx context.Context, req *protocol.ListTimersHeader) (found []timer.Pending, more bool, err error) {
	if req.UniqueID != "" {
		if found, ok := h.Timers.Lookup(ctx, protocol.RecallHandle{Topic: req.Topic, ID: req.UniqueID, DeliverAt: req.Slot + 1}); ok {
			return found, false, nil
		}
	}
	most := min(cmp.Or(max(int(req.Max), 0), 1000), maxTimers)
	return h.Timers.List(ctx, req.Topic, req.From, req.FromOffset, most)
}

// countTime limits the search for the delayed messages of a topic. Tools wait 5 s for a response.
const countTime = 2 * time.Second

func (h *TimerHandler) countDelayed(ctx context.Context, topic string) *protocol.DelayedCount {
	ctx, cancel := context.WithTimeout(ctx, countTime)
	defer cancel()
	byTopic, unknown := h.Delay.Count(ctx, h.Store)
	return &protocol.DelayedCount{OfTopic: byTopic[topic], Unknown: unknown}
}
