// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package messagestory

import (
	"cmp"
	"slices"
	"time"

	"github.com/goddard-mq/goddard/internal/admin/messageadmin"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Kind is the kind of a Step.
type Kind string

// These kinds of steps follow from what the brokers store.
const (
	Sent       Kind = "sent" // Clients also trace it.
	Stored     Kind = "stored"
	Scheduled  Kind = "scheduled"
	Prepared   Kind = "prepared"
	Cancelled  Kind = "cancelled"
	RolledBack Kind = "rolled-back"
	GivenUp    Kind = "given-up"
	Waiting    Kind = "waiting"
	Held       Kind = "held"
	Filtered   Kind = "filtered"
	Lane       Kind = "lane"
	Retry      Kind = "retry"
	RetryDue   Kind = "retry-due"
	DeadLetter Kind = "dead-letter"
	Resent     Kind = "resent"
	Skipped    Kind = "skipped"
	Acked      Kind = "acknowledged"
	Passed     Kind = "passed"
	Unknown    Kind = "unknown"
)

// These kinds of steps are traced events.
const (
	Transaction Kind = "transaction"
	Recalled    Kind = "recalled"
	Consuming   Kind = "consuming"
	Consumed    Kind = "consumed"
	Failed      Kind = "failed"
)

// Step is something that has happened to a message, or a part of its present state.
type Step struct {
	// Time is zero for a step that describes the present.
	Time time.Time
	Kind Kind
	Text *protocol.Phrase
	// Group is the consumer group that the step is about, and Client the id or address of a client. Reason is why an
	// attempt has failed. All may be empty.
	Group, Client, Reason string
	// Copy is the record that was stored in this step, or nil.
	Copy *Copy
	// Event or Handling is set if the step is a traced event.
	Event    *messageadmin.ClientEvent
	Handling *messageadmin.Handling
}

// Traced reports whether the step is a traced event.
func (s *Step) Traced() bool { return s.Event != nil || s.Handling != nil }

// compareSteps orders steps by time, and puts the present last. Within a millisecond, sending comes first.
func compareSteps(a, b Step) int {
	rank := func(first bool) int {
		if first {
			return 0
		}
		return 1
	}
	return cmp.Or(
		cmp.Compare(rank(!a.Time.IsZero()), rank(!b.Time.IsZero())),
		a.Time.Compare(b.Time),
		cmp.Compare(rank(a.Kind == Sent), rank(b.Kind == Sent)),
	)
}

// addStoredSteps adds a step for each copy, and for the end of a wait that has left no copy.
func (s *Story) addStoredSteps() {
	first := s.copies[0]
	// The clock of the producer may be ahead, but the message was sent before it was stored.
	sent := time.UnixMilli(min(first.Born, first.Stored))
	if first.Born <= 0 {
		sent = time.UnixMilli(first.Stored)
	}
	s.Steps = append(s.Steps, Step{Time: sent, Kind: Sent, Text: say("Sent by a producer"), Client: first.Sender})
	// previous has the last copy of each group and member. The key "" stands for the copies that all groups share.
	previous := map[[2]string]*Copy{}
	for _, c := range s.copies {
		key := [2]string{c.Group, c.Member}
		step := Step{Time: time.UnixMilli(c.Stored), Group: c.Group, Copy: c}
		if c.Group == "" {
			step.Kind, step.Text = describeShared(c, previous[key])
		} else {
			step.Kind, step.Text = describeOwn(c, previous[key])
		}
		previous[key] = c
		if step.Kind == Retry || step.Kind == DeadLetter {
			step.Reason = c.Reason
		}
		if step.Kind != "" {
			s.Steps = append(s.Steps, step)
		}
	}
	if w := lastWaiting(s.copies); w != nil {
		if kind, text := describeWait(w); kind != "" {
			s.Steps = append(s.Steps, Step{Kind: kind, Text: text})
		}
	}
	if !slices.ContainsFunc(s.copies, func(c *Copy) bool { return c.Group == "" || c.Topic == s.Topic }) {
		text := say("The original in topic %s was not found. It may have expired.", s.Topic)
		s.Steps = append(s.Steps, Step{Kind: Unknown, Text: text})
	}
}

// describeShared describes a copy that is no retry and no dead letter. before is the previous such copy, or nil. The
// kind is empty if the broker has only moved the copy.
func describeShared(c, before *Copy) (Kind, *protocol.Phrase) {
	if before == nil {
		before = &Copy{}
	}
	switch {
	case c.Early:
		return Scheduled, say("An operator asked to deliver it early")
	case c.Cancels && before.Cancels:
		return "", nil
	case c.Cancels:
		return Cancelled, say("Delivery was cancelled")
	case c.Topic == protocol.TopicTransCheckMax:
		return GivenUp, say("The broker gave up the transaction, because no producer reported an outcome")
	case c.Target != "" && (c.Topic == before.Topic || before.Early):
		return "", nil
	case c.Topic == protocol.TopicTransHalf && before.Topic == protocol.TopicTransCheckMax:
		return Prepared, say("The transaction was resumed")
	case c.Topic == protocol.TopicTransHalf:
		return Prepared, say("Stored by broker %s, to wait for its transaction", c.Broker)
	case c.Target != "":
		return Scheduled, say("Stored by broker %s, to wait for its delivery time", c.Broker)
	case c.Resent || before.Topic == protocol.TopicTransCheckMax || before.Topic == c.Topic:
		return Resent, say("Sent again, and stored by broker %s in queue %d at offset %d", c.Broker, c.QueueID, c.Offset)
	case before.Topic == protocol.TopicTransHalf:
		return Stored, say("Committed, and stored by broker %s in queue %d at offset %d", c.Broker, c.QueueID, c.Offset)
	}
	return Stored, say("Stored by broker %s in queue %d at offset %d", c.Broker, c.QueueID, c.Offset)
}

// describeOwn describes a retry or dead letter. before is the previous one of its group, or nil. The kind is empty if
// the broker has only moved the copy.
func describeOwn(c, before *Copy) (Kind, *protocol.Phrase) {
	if before == nil {
		before = &Copy{}
	}
	who := readerName(c.Group, c.Member)
	sameAttempt := before.Attempts == c.Attempts
	switch {
	case protocol.IsDeadLetterTopic(c.Topic):
		return DeadLetter, say("Became a dead letter of %s", who)
	case before.Target == c.Topic && sameAttempt:
		return RetryDue, say("Ready for attempt %d of %s", c.Attempts+1, who)
	case c.Popped && before.Topic == protocol.RetryTopic(c.Group) && sameAttempt:
		return "", nil
	case c.ReturnedBy != "" && before.ReturnedBy == "":
		return Lane, say("Lane %s handed it back to %s", c.ReturnedBy, who)
	case c.Popped && sameAttempt && (before.Popped || !c.Resent):
		return Retry, say("Given back by %s, without counting an attempt", who)
	case c.Attempts == 0:
		return Resent, say("Sent again, only to %s", who)
	case c.Popped:
		return Retry, say("Attempt %d of %s failed or timed out (brokers cannot tell which), so it is retried", c.Attempts, who)
	}
	return Retry, say("Attempt %d of %s failed, so it is retried", c.Attempts, who)
}

// describeWait describes the present state of a wait. The kind is empty if a copy shows how the wait has ended.
func describeWait(w *Copy) (Kind, *protocol.Phrase) {
	due := w.wait.Due
	if due.IsZero() && w.Due > 0 {
		due = time.UnixMilli(w.Due)
	}
	switch state := w.wait.For; {
	case state == WaitsForTime && due.IsZero():
		return Waiting, say("It waits for the end of its delay.")
	case state == WaitsForTime:
		return Waiting, say("It waits for its delivery at %s.", due)
	case state == WaitsForCommit:
		return Waiting, say("It waits for its transaction, which is neither committed nor rolled back.")
	case state == WasRolledBack:
		return RolledBack, say("The transaction has ended without a message in the topic, so it was rolled back.")
	case state == IsUnknown && w.Topic == protocol.TopicTransHalf:
		return Unknown, say("It is unknown whether the transaction is pending or was rolled back.")
	case state == IsUnknown:
		return Unknown, say("It is unknown whether it was delivered.")
	}
	return "", nil
}

// readerName names a group, or one of its members, within a sentence.
func readerName(group, member string) *protocol.Phrase {
	if member != "" {
		return say("member %s of group %s", member, group)
	}
	return say("group %s", group)
}
