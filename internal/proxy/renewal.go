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

// renewal is the proxy's entry for one message that a push consumer is processing. The proxy repeatedly extends the
// message's invisible time, so that no other consumer gets the message.
//
// Extending the time can change the message's receipt handle: a Java broker issues a new handle each time, while a
// Goddard broker keeps the original one. The client knows only the original handle. So the proxy stores the newest
// handle in renewal.delivery, and uses it when the client acknowledges the message.
type renewal struct {
	delivered time.Time
	broker    string
	ordered   bool

	// mu guards the fields below. It stays locked while the proxy asks the broker to extend the message's invisible
	// time, because the broker may answer with a new receipt handle. An acknowledgement that arrives meanwhile must
	// wait for the lock, and so uses the new handle.
	mu       sync.Mutex
	delivery delivery
	// stopped is true if the proxy no longer extends this message's invisible time, for example because the client has
	// acknowledged the message. handles.take sets it.
	stopped bool
	// clientIDSent is true once the proxy has sent the consumer's client id to the broker, as part of a successful
	// request to extend this message's invisible time. If the consumer moves to another proxy, that proxy can use the
	// id to keep the message invisible (see reconnect.go).
	clientIDSent bool
}

// handles holds the messages that the proxy keeps invisible for one client. The key is the receipt handle that the
// client knows. The zero value is an empty set.
type handles struct {
	mu      sync.Mutex
	renewed map[string]*renewal
}

func (h *handles) len() int {
	h.mu.Lock()
	defer h.mu.Unlock()
	return len(h.renewed)
}

func (h *handles) add(clientHandle string, d delivery) {
	h.resume(clientHandle, &renewal{delivered: time.Now(), broker: d.Broker, ordered: d.Ordered(), delivery: d})
}

// resume undoes h.take, so that the proxy extends a message's invisible time again. r is the proxy's entry for the
// message. clientHandle is the receipt handle that the client has for it. For example:
//  1. A client acknowledges a message, so the proxy calls h.take to stop extending the invisible time.
//  2. The proxy cannot reach the broker to pass the acknowledgement on.
//  3. The proxy calls resume, so that the message stays invisible while the client tries again.
func (h *handles) resume(clientHandle string, r *renewal) {
	r.mu.Lock()
	r.stopped = false
	r.mu.Unlock()
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.renewed == nil {
		h.renewed = map[string]*renewal{}
	}
	h.renewed[clientHandle] = r
}

// take removes a message from h, so that the proxy stops extending the message's invisible time. clientHandle is the
// receipt handle that the client has for the message. take returns:
//   - A delivery with the message's newest receipt handle, which may differ from clientHandle. Use this delivery in
//     further requests to the broker.
//   - The *renewal that was removed from h. To undo take, pass it to h.resume.
//
// If h does not have the message, take returns the argument fallback unchanged, and a nil *renewal.
func (h *handles) take(clientHandle string, fallback delivery) (delivery, *renewal) {
	h.mu.Lock()
	r := h.renewed[clientHandle]
	delete(h.renewed, clientHandle)
	h.mu.Unlock()
	if r == nil {
		return fallback, nil
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.stopped = true
	return r.delivery, r
}

// dueRenewal is a message whose invisible time may need to be extended. It includes the session of the message's
// consumer, and the receipt handle that this consumer knows.
type dueRenewal struct {
	session      *session
	clientHandle string
	*renewal
}

// deliveredBefore returns the messages that were delivered to this client at or before t, and whose invisible time the
// proxy is still extending.
func (s *session) deliveredBefore(t time.Time) (list []dueRenewal) {
	s.handles.mu.Lock()
	defer s.handles.mu.Unlock()
	for clientHandle, r := range s.handles.renewed {
		if !r.delivered.After(t) {
			list = append(list, dueRenewal{s, clientHandle, r})
		}
	}
	return list
}

// renewAll extends the invisible time of the messages that clients are processing, if that time ends soon. It also
// removes the sessions of clients that have stopped making calls, and makes their messages visible to other consumers
// again.
func (s *service) renewAll(ctx context.Context, now time.Time) {
	alive, silent := s.sessions.expire(now.Add(-s.cfg.Timings.Expiry))
	for _, session := range silent {
		// This client has stopped making calls, so releaseAll below makes its messages visible to other consumers. That
		// must not happen to ordered messages. The client may have moved to another proxy and may still be processing
		// them, so a second consumer would break the order.
		//
		// So first remove the ordered messages from the session. They stay invisible until their invisible time ends,
		// and another proxy can extend that time.
		for _, r := range session.deliveredBefore(now) {
			if r.ordered {
				session.handles.take(r.clientHandle, delivery{})
			}
		}
		s.releaseAll(session)
	}
	ctx, cancel := context.WithTimeout(ctx, s.cfg.Timings.Renewal/6)
	defer cancel()
	s.renewDelivered(ctx, alive, now.Add(-s.cfg.Timings.Renewal/60), s.cfg.Timings.Renewal/2)
}

// renewDelivered extends the invisible time of the messages that the given clients are processing. It normally does so
// only if at most maxLeft of that time remains; see service.renew for the exceptions. Messages that were delivered
// after deliveredBy are skipped.
func (s *service) renewDelivered(
	ctx context.Context, clients []*session, deliveredBy time.Time, maxLeft time.Duration,
) {
	// Each broker gets its own goroutines, so that a broker that hangs does not delay the renewals at the others.
	byBroker := map[string][]dueRenewal{}
	for _, session := range clients {
		for _, r := range session.deliveredBefore(deliveredBy) {
			byBroker[r.broker] = append(byBroker[r.broker], r)
		}
	}
	var running sync.WaitGroup
	for _, due := range byBroker {
		running.Go(func() {
			parallel.For(maxParallel, len(due), func(i int) {
				r := due[i]
				stillHeld := s.renew(ctx, r.session.client(), r.renewal, maxLeft)
				if !stillHeld {
					r.session.handles.take(r.clientHandle, delivery{})
				}
			})
		})
	}
	running.Wait()
}

// renew extends the invisible time of a message if at most maxLeft of that time remains. There are two exceptions:
//   - An ordered message gets its first extension even if more time remains.
//   - A message that was delivered more than 3 hours ago (maxRenewal) gets no further extension.
//
// The result says whether the message still belongs to this client, not whether the time was extended. It is false, for
// example, if the receipt handle has expired.
func (s *service) renew(ctx context.Context, from caller, r *renewal, maxLeft time.Duration) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	left := time.UnixMilli(r.delivery.VisibleAt()).Sub(s.now())
	// An extension also stores the consumer's client id at the broker. So for an ordered message, make the first
	// extension early. Without the id, a crash could break the order:
	//  1. This proxy crashes while the consumer processes message A. The consumer connects to another proxy.
	//  2. The new proxy cannot keep A invisible. It has no receipt handle for A, and the broker cannot find A by the
	//     client id either (reconnect.go).
	//  3. So A becomes visible. A second consumer processes A, and then the next message, B.
	//  4. The first consumer finishes A after B.
	//
	// An unordered message needs no early extension. After a crash, it is at worst delivered twice.
	due := left <= maxLeft || (r.ordered && !r.clientIDSent)
	if r.stopped || !due || ctx.Err() != nil {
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
		r.clientIDSent = true
	}
	return !isHandleError(asHandleError(err))
}

// renewalChange returns the request header that keeps a message invisible for another Timings.Renewal, by default 60 s.
// The fields that identify the message are not set.
func (s *service) renewalChange() protocol.ChangeInvisibleHeader {
	return protocol.ChangeInvisibleHeader{InvisibleTime: s.cfg.Timings.Renewal.Milliseconds(), KeepHandle: true}
}

// releaseAll is called when a client has left. It makes the messages that the client has received but not acknowledged
// visible to other consumers again. It returns at once, and does the work in the background.
func (s *service) releaseAll(session *session) {
	all := session.deliveredBefore(time.Now())
	if len(all) == 0 {
		return
	}
	s.tasks.startLeasing(func(ctx context.Context) {
		var deliveries []delivery
		for _, r := range all {
			d, renewed := session.handles.take(r.clientHandle, delivery{})
			if renewed != nil {
				deliveries = append(deliveries, d)
			}
		}
		s.release(ctx, session.client(), deliveries, false)
	})
}

// release ends the invisible time of delivered messages early, so that other consumers get them soon. Errors are
// ignored, because the messages become visible anyway when their invisible time ends.
//
// Set undelivered if the client never got the messages. The broker then does not count this delivery as an attempt, so
// the messages keep all their remaining retries.
func (s *service) release(ctx context.Context, from caller, deliveries []delivery, undelivered bool) {
	change := protocol.ChangeInvisibleHeader{InvisibleTime: s.cfg.Timings.Release.Milliseconds(), Suspend: undelivered}
	parallel.For(maxParallel, len(deliveries), func(i int) {
		if s.tasks.ctx.Err() == nil {
			_, _ = s.changeInvisible(ctx, from, deliveries[i], change)
		}
	})
}
