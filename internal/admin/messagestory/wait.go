// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package messagestory

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/messageadmin"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Wait describes what became of a copy that was stored to be delivered later.
type Wait struct {
	For string // is one of the constants below
	// Due is the time of the delivery, and Handle cancels it. They are set only while a timed message waits.
	Due    time.Time
	Handle string
}

// Values of Wait.For.
const (
	WaitsForTime   = "time"
	WaitsForCommit = "transaction"
	WasDelivered   = "delivered"
	WasCancelled   = "cancelled"
	WasRolledBack  = "rolled-back"
	WasGivenUp     = "given-up"
	IsUnknown      = "unknown"
)

// WaitOf returns what became of a message in a topic for which protocol.DeliversLater is true.
func (t *Teller) WaitOf(ctx context.Context, m protocol.MessageCopy, broker string) Wait {
	w := &Copy{MessageCopy: m, Broker: broker}
	if !t.examineWait(ctx, w, nil) && w.wait.For != IsUnknown {
		return w.wait
	}
	found, err := t.copiesOf(ctx, w, false)
	if err != nil {
		return Wait{For: IsUnknown}
	}
	w.unindexed = slices.ContainsFunc(found.copies, func(c *Copy) bool { return c.unindexed })
	if recorded := recordedEnd(w, found.copies); recorded != "" || w.wait.For != IsUnknown {
		return outcomeOf(w, found.copies)
	}
	return w.wait
}

// lastWaiting returns the last copy that was stored to be delivered to the message's topic, or nil.
func lastWaiting(copies []*Copy) *Copy {
	for _, c := range slices.Backward(copies) {
		if c.Target != "" && c.Group == "" && !c.Cancels {
			return c
		}
	}
	return nil
}

// examineWait sets w.wait if the copies show how the wait has ended, if the broker lists w as pending, or if the broker
// cannot be asked. Otherwise it returns true: the caller must search again, and call outcomeOf.
func (t *Teller) examineWait(ctx context.Context, w *Copy, copies []*Copy) (ended bool) {
	if end := recordedEnd(w, copies); end != "" {
		w.wait = Wait{For: end}
		return false
	}
	target := admin.Target{Broker: w.Broker}
	var err error
	switch w.Topic {
	case protocol.TopicTransHalf:
		var pending []messageadmin.Transaction
		pending, err = messageadmin.Transactions(ctx, t.Conn, target, messageadmin.TransactionQuery{Topic: w.Target, IDs: []string{w.ID}})
		if len(pending) > 0 {
			w.wait = Wait{For: WaitsForCommit}
			return false
		}
	case protocol.TopicWheelTimer:
		due := time.UnixMilli(w.Due) // It is rounded.
		var timers []messageadmin.Timer
		timers, err = messageadmin.Timers(ctx, t.Conn, target, messageadmin.TimerQuery{
			Topic:    w.Target,
			UniqueID: w.ID,
			Slot:     w.Due,
			From:     due.Add(-2 * time.Second), // The broker may list all messages of this time.
			Until:    due.Add(2 * time.Second),
		})
		if len(timers) > 0 {
			w.wait = Wait{WaitsForTime, time.UnixMilli(timers[0].DeliverAt), timers[0].RecallHandle}
			return false
		}
		if errors.Is(err, messageadmin.ErrNoTimerList) || admin.IsCode(err, protocol.NoPermission) {
			w.unlisted = true
			return true
		}
	}
	if err != nil {
		w.wait = Wait{For: IsUnknown}
	}
	return err == nil
}

// recordedEnd returns how a wait has ended according to the later copies, or "".
func recordedEnd(w *Copy, copies []*Copy) (end string) {
	for _, c := range copies {
		switch {
		case c.Topic == w.Target && c.Stored >= w.Stored:
			return WasDelivered
		case w.Topic == protocol.TopicWheelTimer && c.Cancels && !c.Early:
			end = WasCancelled
		case c.Topic == protocol.TopicTransCheckMax && compareCopies(c, w) >= 0:
			end = WasGivenUp
		}
	}
	return end
}

// outcomeOf returns the state of a copy that its broker does not list as pending.
func outcomeOf(w *Copy, copies []*Copy) Wait {
	if end := recordedEnd(w, copies); end != "" {
		return Wait{For: end}
	}
	due := time.UnixMilli(w.Due)
	switch {
	case w.unlisted && due.After(time.Now()):
		handle := protocol.RecallHandle{Topic: w.Target, Broker: w.Broker, DeliverAt: w.Due + 1, ID: w.ID}
		return Wait{WaitsForTime, due, handle.String()}
	case w.unindexed: // The search would have missed the delivered copy, too.
	case w.Topic == protocol.TopicSchedule: // These delays cannot be cancelled.
		return Wait{For: WaitsForTime}
	case w.Topic == protocol.TopicTransHalf:
		return Wait{For: WasRolledBack}
	}
	return Wait{For: IsUnknown}
}
