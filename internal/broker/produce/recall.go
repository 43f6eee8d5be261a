// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package produce

import (
	"context"
	"errors"
	"fmt"
	"net/netip"

	"github.com/goddard-mq/goddard/internal/broker/deferred/timer"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

var errNoTimer = protocol.Errorf(protocol.IllegalOperation, "recall failed, %v", timer.ErrNotFound)

// Recall cancels a timed message for a client. As in RocketMQ, it succeeds if there is no such message: none will be delivered. It blocks.
func (h *Sender) Recall(ctx context.Context, req *protocol.RecallMessageHeader, from Origin) (*protocol.RecallMessageResponse, error) {
	if !h.d.Settings().Timer.Recall {
		return nil, protocol.Errorf(protocol.NoPermission, "%s", protocol.ErrNoRecall)
	}
	a, err := h.CancelTimer(ctx, req, from)
	if errors.Is(err, errNoTimer) {
		return a, nil
	}
	return a, err
}

// handleOf returns the recall handle of a request, or why the request is refused. The checks are those of RocketMQ, in the
// same order. The action begins each remark.
func (h *Sender) handleOf(req *protocol.RecallMessageHeader, action string) (handle protocol.RecallHandle, err error) {
	c := h.d.Settings()
	unavailable := func(code int32) error {
		return protocol.Errorf(code, "%s failed, broker service not available", action)
	}
	switch now := h.d.Timers.Now().UnixMilli(); {
	case !h.d.Role.IsMaster():
		return handle, unavailable(protocol.SlaveNotAvailable)
	case now < c.Accept, !protocol.CanWrite(c.Perm) && !c.Timer.RecallAlways:
		return handle, unavailable(protocol.ServiceNotAvailable)
	case h.d.Topics.Get(req.Topic) == nil:
		return handle, protocol.Errorf(protocol.TopicNotExist, "%s failed, the topic[%s] not exist", action, req.Topic)
	}
	handle, err = protocol.ParseRecallHandle(req.RecallHandle)
	switch {
	case err != nil:
		return handle, protocol.Errorf(protocol.IllegalOperation, "%v", err)
	case handle.Topic != req.Topic:
		return handle, protocol.Errorf(protocol.IllegalOperation, "%s failed, topic not match", action)
	case handle.Broker != c.Broker:
		return handle, unavailable(protocol.IllegalOperation)
	}
	return handle, nil
}

// cancellationFrom returns the fields of a cancellation that describe its client.
func (h *Sender) cancellationFrom(client netip.AddrPort) store.Message {
	return store.Message{BornTimestamp: h.d.Timers.Now().UnixMilli(), BornHost: client, StoreHost: h.d.StoreHost}
}

// DeliverTimer delivers the message of a recall handle before its time. It blocks until the message is in its topic.
func (h *Sender) DeliverTimer(ctx context.Context, req *protocol.RecallMessageHeader, from Origin) (*protocol.RecallMessageResponse, error) {
	handle, err := h.handleOf(req, "delivery")
	if err != nil {
		return nil, err
	}
	switch err := h.d.Timers.DeliverNow(ctx, handle, h.cancellationFrom(from.Addr)); {
	case errors.Is(err, timer.ErrNotFound), errors.Is(err, timer.ErrDelivered), errors.Is(err, timer.ErrCancelled):
		return nil, protocol.Errorf(protocol.IllegalOperation, "%v", err)
	case errors.Is(err, timer.ErrBehind):
		return nil, protocol.Errorf(protocol.SystemError, "%v", err)
	case err != nil:
		return nil, err
	}
	return &protocol.RecallMessageResponse{MsgID: handle.ID, Region: h.d.Settings().RegionID}, nil
}

// CancelTimer cancels the message of a recall handle for an administrator. If there is no such message, it returns an error
// together with the response to a recall. It blocks.
func (h *Sender) CancelTimer(ctx context.Context, req *protocol.RecallMessageHeader, from Origin) (*protocol.RecallMessageResponse, error) {
	handle, err := h.handleOf(req, "recall")
	if err != nil {
		return nil, err
	}
	c := h.d.Settings()
	err = h.d.Timers.Cancel(ctx, handle, req.ProducerGroup, h.cancellationFrom(from.Addr))
	if errors.Is(err, timer.ErrNotFound) {
		if h.d.Transactions.Postpones(handle.Topic, handle.ID) {
			return nil, protocol.Errorf(protocol.SystemError, "recall failed, the transaction of the message is not decided yet")
		}
		// The transaction may have been committed since the first attempt.
		err = h.d.Timers.Cancel(ctx, handle, req.ProducerGroup, h.cancellationFrom(from.Addr))
	}
	a := &protocol.RecallMessageResponse{MsgID: handle.ID, Region: c.RegionID}
	switch wait := handle.DeliverAt - h.d.Timers.Now().UnixMilli(); {
	case err == nil:
		return a, nil
	case errors.Is(err, timer.ErrNotFound) && (wait <= 0 || wait >= c.Timer.MaxDelay.Milliseconds()):
		return nil, protocol.Errorf(protocol.IllegalOperation, "recall failed, timestamp invalid")
	case errors.Is(err, timer.ErrNotFound):
		return a, errNoTimer
	case errors.Is(err, timer.ErrDelivered), errors.Is(err, timer.ErrCancelled):
		return nil, protocol.Errorf(protocol.IllegalOperation, "recall failed, %v", err)
	}
	return nil, fmt.Errorf("recall failed, %w", err)
}
