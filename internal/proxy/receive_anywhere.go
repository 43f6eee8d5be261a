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
	"net/netip"
	"slices"
	"time"

	"github.com/goddard-mq/goddard/internal/budget/metered"
	"github.com/goddard-mq/goddard/internal/sleep"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// fullPause is the time between two pops at a master that lets no further notification wait.
const fullPause = time.Second

// popOutcome is the end of a pop.
type popOutcome struct {
	from *source
	batch
	memory *metered.Fetch
}

// takeAnywhere waits for messages at all broker groups.
func (s *service) takeAnywhere(call context.Context, r *receiving, result *metered.Fetch) ([]popped, error) {
	w, err := s.watches.join(r, s.startNotification)
	if err != nil {
		return nil, err
	}
	defer w.signal() // another receive continues with what this one leaves
	ctx, cancel := context.WithCancel(call)
	defer cancel()
	defer context.AfterFunc(s.tasks.leaving, cancel)()

	v := visit{began: time.Now(), mayBeRetry: r.pop.Order && r.pop.AttemptID != ""}
	outcomes := make(chan popOutcome)
	timer := time.NewTimer(refreshAfter)
	defer timer.Stop()
	var awaited *source // of the pop in progress; nil: there is none, or it has stalled
	need := 0           // bytes to reserve before the next pop
	lookFrom := v.began.Add(r.lookout.delay())
	for first := true; ; first = false {
		if awaited == nil {
			if !time.Now().Before(r.until) && !first && need == 0 {
				return nil, cmp.Or[error](w.failure(v.began), errNoMessage)
			}
			memory := connectionOf(call).Fetch()
			if need > 0 { // before the claim, which would keep other receives from the source
				w.signal()
				if err := memory.Reserve(ctx, need, r.until); err != nil {
					return nil, noMemory(err)
				}
			}
			route, err := s.cluster.routes.Get(call, r.pop.Topic, recent)
			if err == nil {
				awaited, err = w.claim(route, &v)
			}
			if need = 0; awaited == nil {
				memory.Release()
			} else if memory.Used() == 0 && !memory.TryReserve(0) {
				w.popped(awaited, true, nil)
				v.retry(awaited)
				awaited, need = nil, metered.IdleAllowance
				continue
			}
			if err != nil {
				return nil, err
			}
			timer.Reset(min(time.Until(r.until), refreshAfter)) // the route may get another master or group
			if from := awaited; from != nil {
				timer.Reset(s.cfg.Timings.Stall)
				request := v.beginPop(r, from)
				if !s.tasks.startLeasing(func(context.Context) { s.popFrom(ctx, request, memory, route, w, from, outcomes) }) {
					memory.Release()
				}
			}
		}
		changed := w.changed
		var elsewhere <-chan struct{}
		if awaited != nil {
			changed = nil // for a receive that is free
		} else if wait := time.Until(lookFrom); wait > 0 {
			timer.Reset(min(wait, time.Until(r.until), refreshAfter))
		} else {
			elsewhere = s.lookOut(r)
		}
		select {
		case o := <-outcomes:
			if len(o.taken) > 0 {
				r.lookout.received()
				*result = *o.memory
				return o.taken, nil
			}
			v.endPop(o.from)
			if o.memory.Release(); o.need > 0 {
				need = o.need
				v.retry(o.from)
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
		case <-elsewhere:
			r.lookout.turned()
			return nil, cmp.Or[error](w.failure(v.began), errNoMessage)
		case <-ctx.Done():
			return nil, errNoMessage
		}
	}
}

// beginPop notes a pop at a source, and returns the receive from which to make it.
//
// While an earlier pop of the call is open at the same broker group, the new one gets no attempt id. With the same id, it
// would take the same messages again, and the receipt handles of the earlier pop would become invalid.
func (v *visit) beginPop(r *receiving, at *source) *receiving {
	if slices.Contains(v.open, at.master.name) {
		r = new(*r)
		r.pop.AttemptID = ""
	}
	v.open = append(v.open, at.master.name)
	return r
}

// endPop notes that the call has got the outcome of a pop.
func (v *visit) endPop(at *source) {
	i := slices.Index(v.open, at.master.name)
	v.open = slices.Delete(v.open, i, i+1)
}

// retry makes a source count as not tried, because its pop has lacked memory.
func (v *visit) retry(s *source) {
	v.tried = slices.DeleteFunc(v.tried, func(tried *source) bool { return tried == s })
}

// popFrom makes a pop that was claimed. If the receive has ended by then, the messages are released, and the attempt does not count.
func (s *service) popFrom(receive context.Context, r *receiving, memory *metered.Fetch, route *topicRoute, w *watch, from *source, outcomes chan<- popOutcome) {
	b, err := s.popAt(s.tasks.ctx, r, memory, route, from.master.name)
	found := len(b.taken) > 0 || b.need > 0
	ctx := context.WithoutCancel(receive)
	b.taken = s.deliverable(ctx, r, b.taken)
	if len(b.taken) == 0 {
		w.popped(from, found, err)
	} else {
		// The receive must get the messages first. After a slow pop, the report would wake it to lease further ones.
		defer w.popped(from, found, err)
	}
	select {
	case outcomes <- popOutcome{from, b, memory}:
	case <-receive.Done():
		memory.Release()
		late := make([]delivery, len(b.taken))
		for i := range b.taken {
			late[i] = r.delivery(&b.taken[i])
		}
		s.release(ctx, r.from, late, true)
	}
}

// notification asks a master whether it has messages for a client.
func (s *service) notification(ctx context.Context, k *watchKey, master *remote, longPoll bool) (*remoting.Command, error) {
	req := protocol.NotificationHeader{
		ConsumerGroup: k.group, Topic: k.topic, QueueID: protocol.AnyQueue, Order: k.ordered, ExpType: k.expType, Exp: k.exp,
		MemberFields: s.memberFields(k.member, k.firstReceive),
	}
	if k.member != "" {
		req.ClientAddr = netip.AddrPortFrom(k.host, 0).String()
	}
	if k.lite {
		req.LiteClient = k.member
	}
	if req.Start = !longPoll; longPoll {
		req.PollTime = s.cfg.Timings.MaxPoll.Milliseconds()
	}
	return master.callWithin(ctx, millis(req.PollTime)+brokerTimeout, &remoting.Command{Code: protocol.Notification, Header: header.Of(&req)})
}

// answerOf returns what the response to a notification says. resp may be nil.
func answerOf(resp *remoting.Command) (answer protocol.NotificationResponse) {
	switch {
	case resp == nil:
	case resp.Code != protocol.Success:
		answer.PollingFull = resp.Code == protocol.PollingFull
	case header.Decode(resp.Fields, &answer) != nil:
		return protocol.NotificationResponse{}
	}
	return answer
}

// startNotification implements notifier.
func (s *service) startNotification(w *watch, from *source, longPoll bool, minDuration time.Duration) {
	s.tasks.start(func(ctx context.Context) {
		began := time.Now()
		resp, err := s.notification(ctx, &w.watchKey, from.master, longPoll)
		if resp != nil { // a pop finds the messages, or the reason for a refusal
			err = nil
		}
		if answerOf(resp).PollingFull {
			minDuration = max(minDuration, fullPause)
		}
		sleep.For(ctx, minDuration-time.Since(began))
		w.notified(from, err)
	})
}
