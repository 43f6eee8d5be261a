// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package proxy

// A receive that any broker group of the topic may answer.
//
// Pops that wait at several groups would lease more messages than the receive can return. So notifications wait instead, which lease
// nothing, and the receive sends one pop at a time, without a wait, to a group that has reported messages.

import (
	"cmp"
	"context"
	"time"

	"github.com/goddard-mq/goddard/internal/sleep"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// popOutcome is the end of a pop.
type popOutcome struct {
	from  *source
	taken []popped
}

// takeAnywhere waits for messages at all broker groups.
func (s *service) takeAnywhere(call context.Context, r *receiving) ([]popped, error) {
	w, err := s.watches.join(r, s.startNotification)
	if err != nil {
		return nil, err
	}
	defer w.signal() // another receive continues with what this one leaves
	ctx, cancel := context.WithCancel(call)
	defer cancel()
	defer context.AfterFunc(s.tasks.ctx, cancel)()

	v := visit{began: time.Now(), repeats: r.pop.Order && r.pop.AttemptID != ""}
	outcomes := make(chan popOutcome)
	timer := time.NewTimer(refreshAfter)
	defer timer.Stop()
	var awaited *source // of the pop in progress; nil: there is none, or it has stalled
	for first := true; ; first = false {
		if awaited == nil {
			left := time.Until(r.until)
			if left <= 0 && !first {
				return nil, cmp.Or[error](w.failure(v.began), errNoMessage)
			}
			route, err := s.cluster.routes.get(call, r.pop.Topic, recent)
			if err == nil {
				awaited, err = w.claim(route, &v)
			}
			if err != nil {
				return nil, err
			}
			timer.Reset(min(left, refreshAfter)) // the route may get another master or group
			if from := awaited; from != nil {
				timer.Reset(s.cfg.Timings.Stall)
				s.tasks.start(func(context.Context) { s.popFrom(ctx, r, route, w, from, outcomes) })
			}
		}
		changed := w.changed
		if awaited != nil {
			changed = nil // for a receive that is free
		}
		select {
		case o := <-outcomes:
			if len(o.taken) > 0 {
				return o.taken, nil
			}
			if o.from == awaited {
				awaited = nil
			}
		case <-timer.C:
			if awaited != nil {
				w.stalled(awaited)
				awaited = nil
			}
		case <-changed:
		case <-ctx.Done():
			return nil, errNoMessage
		}
	}
}

// popFrom makes a pop that was claimed. If the receive has ended by then, the messages are released, and the attempt does not count.
func (s *service) popFrom(receive context.Context, r *receiving, route *topicRoute, w *watch, from *source, outcomes chan<- popOutcome) {
	taken, err := s.popAt(s.tasks.ctx, r, route, from.master.name)
	w.popped(from, len(taken) > 0, err)
	ctx := context.WithoutCancel(receive)
	taken = s.deliverable(ctx, r, taken)
	select {
	case outcomes <- popOutcome{from, taken}:
	case <-receive.Done():
		late := make([]delivery, len(taken))
		for i := range taken {
			late[i] = r.delivery(&taken[i])
		}
		s.release(ctx, r.from, late, true)
	}
}

// startNotification implements notifier.
func (s *service) startNotification(w *watch, from *source, wait bool, shortest time.Duration) {
	req := protocol.NotificationHeader{ConsumerGroup: w.group, Topic: w.topic, QueueID: protocol.AnyQueue, Order: w.ordered, LiteClient: w.liteClient}
	if req.Start = !wait; wait {
		req.PollTime = s.cfg.Timings.MaxPoll.Milliseconds()
	}
	s.tasks.start(func(ctx context.Context) {
		began := time.Now()
		resp, err := from.master.callWithin(ctx, millis(req.PollTime)+brokerTimeout, &remoting.Command{Code: protocol.Notification, Header: header.Of(&req)})
		if resp != nil { // a pop finds the messages, or the reason for a refusal
			err = nil
		}
		sleep.For(ctx, shortest-time.Since(began))
		w.notified(from, err)
	})
}
