// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package produce

import (
	"context"
	"errors"
	"fmt"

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

// CancelTimer cancels the message of a recall handle for an administrator. The checks are those of RocketMQ, in the same order. If there is no
// such message, it returns an error together with the response to a recall. It blocks.
func (h *Sender) CancelTimer(ctx context.Context, req *protocol.RecallMessageHeader, from Origin) (*protocol.RecallMessageResponse, error) {
	c := h.d.Settings()
	unavailable := func(code int32) error { return protocol.Errorf(code, "recall failed, broker service not available") }
	switch now := h.d.Timers.Now().UnixMilli(); {
	case !h.d.Role.IsMaster():
		return nil, unavailable(protocol.SlaveNotAvailable)
	case now < c.Accept, !protocol.CanWrite(c.Perm) && !c.Timer.RecallAlways:
		return nil, unavailable(protocol.ServiceNotAvailable)
	case h.d.Topics.Get(req.Topic) == nil:
		return nil, protocol.Errorf(protocol.TopicNotExist, "recall failed, the topic[%s] not exist", req.Topic)
	}
	handle, err := protocol.ParseRecallHandle(req.RecallHandle)
	switch {
	case err != nil:
		return nil, protocol.Errorf(protocol.IllegalOperation, "%v", err)
	case handle.Topic != req.Topic:
		return nil, protocol.Errorf(protocol.IllegalOperation, "recall failed, topic not match")
	case handle.Broker != c.Broker:
		return nil, unavailable(protocol.IllegalOperation)
	}
	err = h.d.Timers.Cancel(ctx, handle, req.ProducerGroup, store.Message{
		BornTimestamp: h.d.Timers.Now().UnixMilli(), BornHost: from.Addr, StoreHost: h.d.StoreHost,
	})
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
