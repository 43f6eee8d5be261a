// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package client

import (
	"errors"

	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Err returns why a broker refuses the consumer now, or nil. Examples are a wrong key, a missing right, and a group that
// is disabled. The consumer keeps trying, and Err returns nil again once it is accepted. A broker that does not respond
// is no refusal.
//
// Err does not block, so a readiness probe can call it.
func (c *Consumer) Err() error {
	if err := c.s.refusal.Load(); err != nil {
		return err
	}
	for _, q := range c.assignedQueues() {
		if err := q.refusal.Load(); err != nil {
			return err
		}
	}
	return nil
}

// noteRefusal records the result of a pull for Consumer.Err. err is nil after a success.
func (q *groupQueue) noteRefusal(err *Error) {
	if err == nil || !err.refusesConsumer() {
		q.refusal.Store(nil)
		return
	}
	q.refusal.Store(err)
	q.c.s.logRefusal(err)
	if errors.Is(err, protocol.ErrDeliversToAll) {
		select {
		case q.c.unfit <- err:
		default:
		}
	}
}

// refusesConsumer reports whether a broker has refused a pull because of the consumer's rights, group or filter.
func (e *Error) refusesConsumer() bool {
	switch int32(e.Code) {
	case protocol.NoPermission, protocol.SubscriptionParseFailed, protocol.SubscriptionGroupNotExist:
		return true
	}
	return errors.Is(e, protocol.ErrNoPropertyFilter)
}
