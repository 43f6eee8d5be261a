// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package client

// This file holds deprecated parts of the client's API. They keep working, and docs/operate/upgrade.md lists their
// replacements.

import (
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// SendStatus describes how safely a message is stored.
//
// Deprecated: check whether the send's error wraps [ErrNotDurable]. It does for every status except [Stored].
type SendStatus int

// Values of SendStatus.
//
// Deprecated: use [ErrNotDurable], or [CodeFlushDiskTimeout], [CodeFlushSlaveTimeout] and [CodeSlaveNotAvailable].
const (
	Stored            SendStatus = iota // stored as durably as the broker's settings require
	FlushDiskTimeout                    // stored, but not flushed to disk in time
	FlushSlaveTimeout                   // stored, but not replicated in time
	SlaveNotAvailable                   // stored, but no slave was available
)

// String returns RocketMQ's name of the status.
func (s SendStatus) String() string {
	switch s {
	case FlushDiskTimeout:
		return "FLUSH_DISK_TIMEOUT"
	case FlushSlaveTimeout:
		return "FLUSH_SLAVE_TIMEOUT"
	case SlaveNotAvailable:
		return "SLAVE_NOT_AVAILABLE"
	}
	return "SEND_OK"
}

// statusOf returns the status for the response code of a stored message.
func statusOf(code int32) SendStatus {
	switch code {
	case protocol.FlushDiskTimeout:
		return FlushDiskTimeout
	case protocol.FlushSlaveTimeout:
		return FlushSlaveTimeout
	case protocol.SlaveNotAvailable:
		return SlaveNotAvailable
	}
	return Stored
}

// String returns the same text as Error.
//
// Deprecated: use [Code.Error].
func (c Code) String() string { return c.Error() }

// AsyncSendRetries sets the number of retries for SendAsync, and overrides [SendRetries] for it. It does not apply
// to the batches that [Linger] creates.
//
// Deprecated: use [SendRetries], which applies to all sends.
func AsyncSendRetries(n int) ProducerOption {
	return producerOption(func(c *producerConfig) { c.asyncRetries = &n })
}

// checkAsyncRetries returns an error if the value of AsyncSendRetries is invalid.
func (c *producerConfig) checkAsyncRetries() error {
	if c.asyncRetries == nil {
		return nil
	}
	return between("AsyncSendRetries", *c.asyncRetries, 0, 1000)
}

// retriesOf returns how many times the sending of o is retried.
func (c *producerConfig) retriesOf(o *outgoing) int { return c.retriesFor(o.async) }

// retriesFor returns how many times a call of SendAsync, or any other send, is retried.
func (c *producerConfig) retriesFor(async bool) int {
	if async && c.asyncRetries != nil {
		return *c.asyncRetries
	}
	return c.retries
}

// RetryNotStored is the former name of RetryNotDurable.
//
// Deprecated: use [RetryNotDurable].
func RetryNotStored() ProducerOption { return RetryNotDurable() }

// AvoidSlowBrokers makes the producer avoid brokers that have failed or were slow.
//
// Deprecated: this is the default, see [FaultTolerance].
func AvoidSlowBrokers() ProducerOption {
	return producerOption(func(c *producerConfig) { c.faults = newFaults() })
}

// RetryError is an error for a [Handler] to return. It sets when the message is delivered again.
//
// Deprecated: use [RetryAfter] or [DeadLetter].
type RetryError struct {
	// DelayLevel is a delay level of the broker, see [Level]. If it is 0, the broker chooses the level from the
	// number of attempts. If it is negative, the message becomes a dead letter immediately.
	DelayLevel int
	// Err is the reason why the handler failed. It may be nil.
	Err error
}

// Error returns the text of e.Err, or a description of the delay level if e.Err is nil.
func (e *RetryError) Error() string {
	if e.Err == nil {
		return fmt.Sprintf("again at delay level %d", e.DelayLevel)
	}
	return e.Err.Error()
}

// Unwrap returns the cause of the error, e.Err.
func (e *RetryError) Unwrap() error { return e.Err }

// As implements errors.As, so that a consumer treats e like an error of [RetryAfter] or [DeadLetter]. Applications
// do not need to call it.
func (e *RetryError) As(target any) bool {
	retry, ok := target.(**retryError)
	switch {
	case ok && e.DelayLevel < 0:
		*retry = &retryError{delay: -1, err: e.Err}
	case ok:
		*retry = &retryError{level: e.DelayLevel, err: e.Err}
	}
	return ok
}

// delivery returns the delivery time or delay that the application has set for m. The result comes from the deprecated
// field DelayLevel or DeliverAt if one of them is set, and from m.Delivery otherwise.
func (m *Message) delivery() Delivery {
	switch {
	case m.DelayLevel != 0:
		return Level(m.DelayLevel)
	case !m.DeliverAt.IsZero():
		return At(m.DeliverAt)
	}
	return m.Delivery
}

// checkDelivery returns an error if m has an invalid delivery time, or sets more than one of the fields Delivery,
// DelayLevel and DeliverAt.
func (m *Message) checkDelivery() error {
	level, at, current := m.DelayLevel != 0, !m.DeliverAt.IsZero(), !m.Delivery.Immediate()
	if level && at || current && (level || at) {
		return errors.New("only one of Delivery, DelayLevel and DeliverAt can be set")
	}
	if level := m.delivery().level; level < 0 {
		return fmt.Errorf("delay level %d is below zero", level)
	}
	return nil
}

// setSystem adds a property to the deprecated map r.System, if RocketMQ reserves its name.
func (r *Received) setSystem(name, value string) {
	if !message.IsReserved(name) {
		return
	}
	if r.System == nil {
		r.System = map[string]string{}
	}
	r.System[name] = value
}

// setDeprecated copies a property into its deprecated field of r, if it has one.
func (r *Received) setDeprecated(name, value string) {
	switch name {
	case message.PropDelay:
		r.DelayLevel, _ = strconv.Atoi(value)
	case message.PropTimerDeliverMs:
		if ms, err := strconv.ParseInt(value, 10, 64); err == nil {
			r.DeliverAt = time.UnixMilli(ms)
		}
	case message.PropWait:
		r.NoWait = value == "false"
	}
}
