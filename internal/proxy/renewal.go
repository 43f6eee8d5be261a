// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package proxy

import (
	"context"
	"sync"
	"time"

	"github.com/goddard-mq/goddard/internal/parallel"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// renewal is a message that a push consumer holds, and that the proxy keeps invisible for that consumer.
//
// The client knows only the receipt handle that it got with the message. At Goddard's brokers, that handle stays
// valid. A Java broker returns a new handle for each renewal, so the proxy keeps the current handle in
// renewal.delivery.
type renewal struct {
	delivered time.Time
	broker    string
	ordered   bool

	// mu guards the fields below. It is held during a renewal request to the broker. So an acknowledgement waits until
	// the renewal is complete, and then uses the new handle.
	mu       sync.Mutex
	delivery delivery
	taken    bool // handles.take has removed this renewal, so it must not be renewed
	stored   bool // the broker has been told which client holds the message
}

// handles holds the renewals of one client. The key is the receipt handle that the client knows. The zero value is an
// empty set.
type handles struct {
	mu      sync.Mutex
	renewed map[string]*renewal
}

func (h *handles) len() int {
	h.mu.Lock()
	defer h.mu.Unlock()
	return len(h.renewed)
}

func (h *handles) add(text string, d delivery) {
	h.resume(text, &renewal{delivered: time.Now(), broker: d.Broker, ordered: d.Ordered(), delivery: d})
}

// resume adds a renewal to the set. The argument text is the receipt handle that the client knows. The renewal may be
// new, or one that take has returned.
func (h *handles) resume(text string, r *renewal) {
	r.mu.Lock()
	r.taken = false
	r.mu.Unlock()
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.renewed == nil {
		h.renewed = map[string]*renewal{}
	}
	h.renewed[text] = r
}

// take stops renewing a message. The parameter text is the receipt handle that the client knows. take returns the
// current delivery of the message, which has the newest handle, and the removed renewal. If the message is not
// being renewed, take returns the parameter given and nil.
func (h *handles) take(text string, given delivery) (delivery, *renewal) {
	h.mu.Lock()
	r := h.renewed[text]
	delete(h.renewed, text)
	h.mu.Unlock()
	if r == nil {
		return given, nil
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.taken = true
	return r.delivery, r
}

// dueRenewal is a renewal together with its session and the receipt handle that the client knows.
type dueRenewal struct {
	session *session
	text    string
	*renewal
}

// deliveredBefore returns the session's renewals whose messages were delivered at or before t.
func (s *session) deliveredBefore(t time.Time) (list []dueRenewal) {
	s.handles.mu.Lock()
	defer s.handles.mu.Unlock()
	for text, r := range s.handles.renewed {
		if !r.delivered.After(t) {
			list = append(list, dueRenewal{s, text, r})
		}
	}
	return list
}

// renewAll renews the handles that expire soon. It also removes the sessions of clients that have stopped making calls,
// and makes their messages visible to other consumers again.
func (s *service) renewAll(ctx context.Context, now time.Time) {
	alive, silent := s.sessions.expire(now.Add(-s.cfg.Timings.Expiry))
	for _, session := range silent {
		// Do not make ordered messages visible; only stop renewing them. The client may have moved to another server
		// and still be processing them. A second consumer could then process such a message at the same time, which
		// would break the order. The message becomes visible by itself if no other server renews it.
		for _, r := range session.deliveredBefore(now) {
			if r.ordered {
				session.handles.take(r.text, delivery{})
			}
		}
		s.releaseAll(session)
	}
	ctx, cancel := context.WithTimeout(ctx, s.cfg.Timings.Renewal/6)
	defer cancel()
	s.renewDelivered(ctx, alive, now.Add(-s.cfg.Timings.Renewal/60), s.cfg.Timings.Renewal/2)
}

// renewDelivered calls renew for each message that was delivered to one of the clients at or before the given time.
func (s *service) renewDelivered(ctx context.Context, clients []*session, before time.Time, within time.Duration) {
	// Each broker gets its own goroutines, so that a broker that hangs does not delay the renewals at the others.
	byBroker := map[string][]dueRenewal{}
	for _, session := range clients {
		for _, r := range session.deliveredBefore(before) {
			byBroker[r.broker] = append(byBroker[r.broker], r)
		}
	}
	var running sync.WaitGroup
	for _, due := range byBroker {
		running.Go(func() {
			parallel.For(maxParallel, len(due), func(i int) {
				r := due[i]
				stillHeld := s.renew(ctx, r.session.client(), r.renewal, within)
				if !stillHeld {
					r.session.handles.take(r.text, delivery{})
				}
			})
		})
	}
	running.Wait()
}

// renew extends the invisible time of a message if the remaining time is at most the argument `within`. It returns
// false if the client no longer holds the message.
//
// The first renewal of an ordered message does not wait for that time, because a renewal also tells the broker
// which client holds the message. If this server then crashes, the client's next server can keep the message
// invisible (reconnect.go). Otherwise another consumer would get the message while the client still processes it,
// which would break the order.
func (s *service) renew(ctx context.Context, from caller, r *renewal, within time.Duration) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	left := time.UnixMilli(r.delivery.VisibleAt()).Sub(s.now())
	due := left <= within || (r.ordered && !r.stored)
	if r.taken || !due || ctx.Err() != nil {
		return true
	}
	if time.Since(r.delivered) > maxRenewal {
		return left > 0
	}
	change := s.renewalChange()
	change.Holder = from.id
	handle, err := s.changeInvisible(context.WithoutCancel(ctx), from, r.delivery, change)
	if err == nil {
		r.delivery.handle = handle
		r.stored = true
	}
	return !isHandleError(asHandleError(err))
}

// renewalChange returns the request for a renewal. The fields that identify the message are not set.
func (s *service) renewalChange() protocol.ChangeInvisibleHeader {
	return protocol.ChangeInvisibleHeader{InvisibleTime: s.cfg.Timings.Renewal.Milliseconds(), KeepHandle: true}
}

// releaseAll is called when a client has left. It makes all messages that the client holds visible to other consumers
// again. It works in the background.
func (s *service) releaseAll(session *session) {
	all := session.deliveredBefore(time.Now())
	if len(all) == 0 {
		return
	}
	s.tasks.startLeasing(func(ctx context.Context) {
		var deliveries []delivery
		for _, r := range all {
			d, renewed := session.handles.take(r.text, delivery{})
			if renewed != nil {
				deliveries = append(deliveries, d)
			}
		}
		s.release(ctx, session.client(), deliveries, false)
	})
}

// release makes messages visible again soon. If that fails, they become visible when their invisible time ends. If
// undelivered is true, the client never got the messages, and the broker does not count the delivery attempt.
func (s *service) release(ctx context.Context, from caller, deliveries []delivery, undelivered bool) {
	change := protocol.ChangeInvisibleHeader{InvisibleTime: s.cfg.Timings.Release.Milliseconds(), Suspend: undelivered}
	parallel.For(maxParallel, len(deliveries), func(i int) {
		if s.tasks.ctx.Err() == nil {
			_, _ = s.changeInvisible(ctx, from, deliveries[i], change)
		}
	})
}
