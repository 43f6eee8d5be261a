// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package numbering

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/sleep"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Queue is a queue of a numbered topic. Its index in a slice is its number.
type Queue = protocol.NumberedQueue

// Errors of Of and Ensure, for errors.Is. A missing topic is a *protocol.Error with the code protocol.TopicNotExist.
// Other errors usually end when a broker group has a master again, or when an ordered topic has finished its growth.
const (
	// ErrUnsupported is returned for lite, BatchCQ and system topics, and for a topic with too many queues.
	ErrUnsupported = protocol.ErrNotNumberable
	// ErrUpgrade is returned by Ensure until the upgrade from RocketMQ or from data format 4 is finished.
	ErrUpgrade = protocol.ErrNumbersUpgrade
)

const (
	maxAttempts = 20 // of Ensure, while other callers or a creation change the topic
	attemptGap  = 20 * time.Millisecond
)

// Of returns the queues of a topic in the order of their numbers. It changes nothing. If stored is false, the result has
// the numbers that Ensure would store, and a client must not read or write by them before Ensure has returned.
func Of(ctx context.Context, c *admin.Conn, topic string) (queues []Queue, stored bool, err error) {
	p, err := makePlan(ctx, c, topic)
	if err != nil {
		return nil, false, err
	}
	return p.wanted, p.done(), nil
}

// Ensure is like Of, but first stores numbers for the queues that have none. Several servers may call it at once. If
// further queues cannot be numbered now, it returns those that are.
func Ensure(ctx context.Context, c *admin.Conn, topic string) ([]Queue, error) {
	for attempt := 1; ; attempt++ {
		p, err := makePlan(ctx, c, topic)
		if err != nil {
			return nil, err
		}
		err = store(ctx, c, p)
		raced := errors.Is(err, protocol.ErrNumbersChanged) || admin.IsCode(err, protocol.TopicNotExist)
		switch {
		case err == nil:
			return p.wanted, nil
		case raced && attempt < maxAttempts:
		case len(p.stored) > 0:
			return p.stored, nil
		default:
			return nil, fmt.Errorf("number the queues of topic %s: %w", topic, err)
		}
		if !sleep.For(ctx, attemptGap) {
			return nil, ctx.Err()
		}
	}
}

// store executes a plan. It returns nil once the home has the numbers.
func store(ctx context.Context, c *admin.Conn, p *plan) error {
	if p.done() {
		return nil
	}
	set := func(h *holder, numbers string) error {
		req := protocol.SetQueueNumbersHeader{Topic: p.topic, Numbers: numbers, Previous: h.text}
		_, err := c.Ask(ctx, h.Addr, &remoting.Command{Code: protocol.SetQueueNumbers, Header: header.Of(&req)})
		if admin.IsCode(err, protocol.RequestCodeNotSupported) {
			return fmt.Errorf("%w: upgrade %s", ErrUpgrade, h.Name)
		}
		if err == nil {
			h.text = numbers
		}
		return err
	}
	if len(p.stored) == 0 {
		if _, err := admin.Change("prepare", p.others, func(h *holder) error { return set(h, protocol.NumbersPending) }); err != nil {
			return err
		}
	}
	// The home is asked even if it has shown these numbers, because its slaves may not have them yet.
	numbers := p.wanted.String()
	if p.home != nil {
		if err := set(p.home, numbers); err != nil {
			return err
		}
	}
	_, _ = admin.Change("copy", p.others, func(h *holder) error { return set(h, numbers) }) // the next call repeats what fails
	return nil
}
