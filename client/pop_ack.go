// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package client

// This file implements the requests with which a SimpleConsumer acknowledges a message (ACK_MESSAGE, 200051) or changes
// how long it stays hidden from the consumer group (CHANGE_MESSAGE_INVISIBLETIME, 200053).

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// ErrInvisibleTimeEnded is wrapped by the error of [SimpleConsumer.Ack] or [SimpleConsumer.ChangeInvisible] if the
// invisible time of the message had already ended. The group may receive the message again.
var ErrInvisibleTimeEnded = errors.New("the invisible time has ended, and the message may be delivered again")

// maxInvisible is the longest invisible time that brokers accept.
const maxInvisible = 72 * time.Hour

// lease holds what a SimpleConsumer needs to acknowledge a received message: the receipt handle, which identifies this
// delivery to the broker, and the time at which the broker may deliver the message again.
type lease struct {
	group, topic string

	mu        sync.Mutex // held during each request, because ChangeInvisible changes the receipt handle
	handle    protocol.ReceiptHandle
	visibleAt time.Time // end of the invisible time by the local clock; the message is hidden at least until then
}

func (l *lease) headerLocked() protocol.AckHeader {
	h := &l.handle
	return protocol.AckHeader{ConsumerGroup: l.group, Topic: h.StoredTopic(l.group, l.topic), QueueID: h.QueueID, Offset: h.Offset, ExtraInfo: h.String()}
}

// Ack acknowledges a message that [SimpleConsumer.Receive] has returned. If Ack returns nil, a Goddard broker never
// delivers the message to the group again. After an error other than [ErrInvisibleTimeEnded], Ack can be called
// again.
func (c *SimpleConsumer) Ack(ctx context.Context, m *Received) error {
	l, err := c.leaseOf(m)
	if err != nil {
		return invalid("acknowledge message", err)
	}
	op := "acknowledge message " + m.ID
	l.mu.Lock()
	defer l.mu.Unlock()
	h := l.headerLocked()
	resp, err := c.call(ctx, op, m.Queue.Broker, protocol.AckMessage, header.Of(&h), 0, protocol.NoMessage)
	if err == nil && (resp.Code == protocol.NoMessage || !time.Now().Before(l.visibleAt)) {
		return invalid(op, ErrInvisibleTimeEnded)
	}
	return err
}

// ChangeInvisible sets the remaining invisible time of a received message to d, counted from now. Use a long time
// to give slow work more time to finish. Use a short time, or 0, to choose when a failed message is delivered
// again.
func (c *SimpleConsumer) ChangeInvisible(ctx context.Context, m *Received, d time.Duration) error {
	l, err := c.leaseOf(m)
	if err = errors.Join(err, checkInvisible(d, 0)); err != nil {
		return invalid("change the invisible time", err)
	}
	op := "change the invisible time of message " + m.ID
	l.mu.Lock()
	defer l.mu.Unlock()
	began := time.Now()
	if !began.Before(l.visibleAt) {
		return invalid(op, ErrInvisibleTimeEnded)
	}
	h := protocol.ChangeInvisibleHeader{AckHeader: l.headerLocked(), InvisibleTime: d.Milliseconds()}
	resp, err := c.call(ctx, op, m.Queue.Broker, protocol.ChangeMessageInvisibleTime, header.Of(&h), 0, protocol.NoMessage)
	if err != nil {
		return err
	}
	if resp.Code == protocol.NoMessage {
		return invalid(op, ErrInvisibleTimeEnded)
	}
	var changed protocol.ChangeInvisibleResponse
	if err := header.Decode(resp.Fields, &changed); err != nil {
		return invalid(op, fmt.Errorf("invalid response: %w", err))
	}
	l.handle.PopTime, l.handle.InvisibleTime, l.handle.ReviveQueue = changed.PopTime, changed.InvisibleTime, changed.ReviveQueue
	// RocketMQ tracks unacknowledged messages in records called checkpoints. StartOffset is the first queue offset that
	// the message's checkpoint covers. The broker has just created a new checkpoint for this message alone, so
	// StartOffset becomes the message's own offset. In ordered (FIFO) mode, the broker creates no new checkpoint.
	if !l.handle.Ordered() {
		l.handle.StartOffset = l.handle.Offset
	}
	l.visibleAt = began.Add(d)
	return nil
}

func (c *SimpleConsumer) leaseOf(m *Received) (*lease, error) {
	if m == nil || m.lease == nil || m.lease.group != c.group || m.lease.topic != c.topic {
		return nil, fmt.Errorf("the message is not from Receive of group %s and topic %s", c.group, c.topic)
	}
	return m.lease, nil
}

func checkInvisible(d, least time.Duration) error {
	if d < least || d > maxInvisible {
		return fmt.Errorf("invisible time: %s is not between %s and %s", d, least, maxInvisible)
	}
	return nil
}
