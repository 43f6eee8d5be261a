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
	// taken is true if handles.take has told the proxy to stop extending this message's invisible time, for example
	// because the client has acknowledged the message.
	taken bool
	// stored is true if the broker knows which client has this message. The proxy sends the client id whenever it
	// extends the message's invisible time, so this field is set after the first successful extension.
	stored bool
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

func (h *handles) add(text string, d delivery) {
	h.resume(text, &renewal{delivered: time.Now(), broker: d.Broker, ordered: d.Ordered(), delivery: d})
}

// resume adds a message to h. From then on, the proxy regularly extends the message's invisible time. The string
// argument is the receipt handle that the client knows.
//
// resume is called for a newly delivered message, and also to undo handles.take. For example, the proxy calls take
// before it sends an acknowledgement to the broker, and calls resume if the broker cannot be reached.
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

// take makes the proxy stop extending the invisible time of a message. The string argument is the receipt handle that
// the client knows.
//
// The results depend on whether h has an entry for the message:
//   - If so, take removes the entry. It returns a delivery with the newest receipt handle, and the removed entry. The
//     newest handle may differ from the client's handle. To undo the call, pass the entry to h.resume.
//   - If not, take returns its delivery argument unchanged, and a nil entry.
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

// dueRenewal is a message whose invisible time may need to be extended. It includes the session of the message's
// consumer, and the receipt handle that this consumer knows.
type dueRenewal struct {
	session *session
	text    string
	*renewal
}

// deliveredBefore returns the messages that were delivered to this client at or before t, and whose invisible time the
// proxy is still extending.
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

// renewAll extends the invisible time of the messages that clients are processing, if that time ends soon. It also
// removes the sessions of clients that have stopped making calls, and makes their messages visible to other consumers
// again.
func (s *service) renewAll(ctx context.Context, now time.Time) {
	alive, silent := s.sessions.expire(now.Add(-s.cfg.Timings.Expiry))
	for _, session := range silent {
		// Remove the ordered messages from the session, so that releaseAll below does not make them visible. The client
		// may have moved to another proxy and still be processing them. A second consumer would then break the order.
		// These messages become visible when their invisible time ends, unless another proxy extends it.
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

// renewDelivered renews (extends the invisible time of) the messages that the given clients are processing. It skips
// messages that were delivered later than the argument "before". Of the others, it renews:
//   - Each message whose remaining invisible time is at most the argument "within".
//   - Each ordered message that has never been renewed. This early renewal stores the client id at the broker. If this
//     proxy crashes, another proxy can use the id to keep the message invisible.
//
// Unordered messages get no early renewal. They may be delivered twice after a crash, but that breaks no order.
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

// renew extends the invisible time of a message if that time will end within the given duration. It does not renew a
// message that was delivered more than maxRenewal ago. It returns false if the message no longer belongs to this
// client, for example because its receipt handle has expired.
//
// An ordered message gets its first renewal early, even if most of its invisible time remains. The purpose is to store
// the consumer's client id at the broker, as every renewal does. Without that id, a crash could break the order:
//  1. This proxy crashes while the consumer processes message A. The consumer connects to another proxy.
//  2. That proxy has no receipt handle for A, and cannot renew A by client id either (reconnect.go).
//  3. A becomes visible. A second consumer processes A, and then the next message, B.
//  4. The first consumer finishes A after B.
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
			d, renewed := session.handles.take(r.text, delivery{})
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
// The caller sets "undelivered" if the client never got the messages. The next delivery of each message then does not
// use up one of its retries.
func (s *service) release(ctx context.Context, from caller, deliveries []delivery, undelivered bool) {
	change := protocol.ChangeInvisibleHeader{InvisibleTime: s.cfg.Timings.Release.Milliseconds(), Suspend: undelivered}
	parallel.For(maxParallel, len(deliveries), func(i int) {
		if s.tasks.ctx.Err() == nil {
			_, _ = s.changeInvisible(ctx, from, deliveries[i], change)
		}
	})
}
