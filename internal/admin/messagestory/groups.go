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

// addReaderSteps adds what the groups have done with each copy, unless a later copy shows that.
func (s *Story) addReaderSteps() {
	var steps []Step
	shared := slices.DeleteFunc(slices.Clone(s.copies), func(c *Copy) bool { return c.Topic != s.Topic })
	for _, c := range s.copies {
		until := firstAfter(shared, c, "")
		for i := range c.Readers {
			r := &c.Readers[i]
			if protocol.IsPredefinedGroup(r.Group) || (r.SkippedAt == 0 && s.isSuperseded(c, r, until)) {
				continue
			}
			step := describeReader(c, r)
			if len(shared) > 1 && c.Group == "" {
				step.Text = say("Copy %s: %s", c.Place().String(), step.Text)
			}
			if protocol.IsDeadLetterTopic(c.Topic) {
				step.Text = say("As a dead letter: %s", step.Text)
			}
			steps = append(steps, step)
		}
		if c.Topic == s.Topic && len(c.Readers) == 0 && until == nil && len(s.byGroup) == 0 && !protocol.IsSystemTopic(c.Topic) {
			steps = append(steps, Step{Kind: Waiting, Text: say("No consumer group that you may see reads topic %s.", c.Topic)})
		}
	}
	for group, own := range s.byGroup {
		last := own[len(own)-1]
		if last.Target == "" {
			continue
		}
		text := say("The next attempt of %s waits for the end of its delay.", readerName(group, last.Member))
		if last.Due > 0 {
			text = say("The next attempt of %s is due at %s.", readerName(group, last.Member), time.UnixMilli(last.Due))
		}
		steps = append(steps, Step{Kind: Waiting, Group: group, Text: text})
	}
	slices.SortStableFunc(steps, func(a, b Step) int { return cmp.Compare(a.Group, b.Group) })
	s.Steps = append(s.Steps, steps...)
}

// firstAfter returns the first of some sorted copies that follows c and can be for the member with a label, or nil.
func firstAfter(copies []*Copy, c *Copy, label string) *Copy {
	for _, other := range copies {
		if compareCopies(other, c) > 0 && (other.Member == "" || label == "" || other.Member == label) {
			return other
		}
	}
	return nil
}

// isSuperseded reports whether other steps tell what a reader has done with a copy. until is the next copy in the
// message's topic, or nil. Later retries belong to that one.
func (s *Story) isSuperseded(c *Copy, r *protocol.MessageReader, until *Copy) bool {
	if r.Status == protocol.StatusOtherSide { // The base says which lane has the message, and the lanes need not repeat it.
		return (r.Lane && len(c.Readers) > 1) || s.handedBack(r.Side, c) != nil
	}
	if s.handedBack(r.Group, c) != nil {
		return true
	}
	next := firstAfter(s.byGroup[r.Group], c, r.Label)
	if next == nil || (until != nil && compareCopies(until, next) < 0) {
		return false
	}
	resent := next.Attempts == 0 && !next.Popped && next.ReturnedBy == "" && !protocol.IsDeadLetterTopic(next.Topic)
	// A group that waits for the copy in spite of a retry was reset, or has not committed its offset.
	return !resent && (r.Status != protocol.StatusWaiting || c.summarized)
}

// handedBack returns the copy with which a lane has returned the message after c was stored, or nil.
func (s *Story) handedBack(lane string, c *Copy) *Copy {
	for _, other := range s.returned {
		if other.ReturnedBy == lane && compareCopies(other, c) > 0 {
			return other
		}
	}
	return nil
}

// describeReader returns the step for what a reader has done with a copy.
func describeReader(c *Copy, r *protocol.MessageReader) Step {
	who := readerName(r.Group, r.Member)
	step := Step{Group: r.Group, Client: cmp.Or(r.Holder, r.Member)}
	switch {
	case r.BeforeStart:
		step.Time = time.UnixMilli(r.SkippedAt)
		step.Kind, step.Text = Skipped, say("The progress of %s in this queue begins after it", who)
	case r.SkippedAt > 0:
		step.Time = time.UnixMilli(r.SkippedAt)
		step.Kind, step.Text = Skipped, say("A reset or skip moved %s past it", who)
		if r.MayBeFinished {
			step.Text = say("A reset or skip moved %s past it. A member had received it, and brokers cannot tell whether that member finished it", who)
		}
	case r.Status == protocol.StatusWaiting:
		step.Kind, step.Text = Waiting, describeWaiting(r, who)
	case r.Status == protocol.StatusInFlight:
		step.Kind, step.Text = Held, describeHeld(r, who)
	case r.Status == protocol.StatusFiltered && r.Filter != "":
		step.Kind, step.Text = Filtered, say("Rejected by the filter of %s, which is now: %s", who, r.Filter)
	case r.Status == protocol.StatusFiltered:
		step.Kind, step.Text = Filtered, say("Rejected by the subscription of %s.", who)
	case r.Status == protocol.StatusOtherSide:
		step.Kind, step.Text = Lane, say("Given to lane %s instead of %s.", r.Side, who)
		if r.Lane || c.summarized { // An older broker does not say which of the two is the lane.
			step.Text = say("Given to group %s instead of %s.", r.Side, who)
		}
	case r.MayHaveFailed:
		step.Kind, step.Text = Passed, say("The progress of %s is past it. Brokers cannot tell whether it succeeded, because retries and dead letters of that time may be gone.", who)
	case r.Status == protocol.StatusAcknowledged:
		step.Kind, step.Text = Acked, say("Consumed and acknowledged by %s.", who)
	case r.Status == protocol.StatusPassed:
		step.Kind, step.Text = Passed, describePassed(r, who)
	case r.Status == protocol.StatusDeadLetter:
		step.Kind, step.Text = DeadLetter, say("Became a dead letter of %s", who)
	case r.Status == protocol.StatusBroadcast:
		step.Kind, step.Text = Unknown, say("Broadcast to %s. Brokers cannot tell which members have consumed it.", who)
	case c.errs[r.Group] != nil:
		step.Kind, step.Text = Unknown, say("Unknown for %s: %s", who, c.errs[r.Group].Error())
	default:
		step.Kind, step.Text = Unknown, say("Unknown for %s, which does not store its progress at the broker.", who)
	}
	return step
}

func describeWaiting(r *protocol.MessageReader, who *protocol.Phrase) *protocol.Phrase {
	text := say("Not read yet by %s.", who)
	if r.Deliveries > 0 {
		text = say("Not acknowledged by %s, which will get it again. Deliveries so far: %d.", who, r.Deliveries)
	}
	if r.Ahead > 0 {
		text = text.And(say("Messages ahead of it: %d.", r.Ahead))
	}
	switch {
	case r.Stopped:
		text = text.And(say("The group is stopped."))
	case r.Connected == 0 && !r.Pops: // Consumers that pop need not send heartbeats.
		text = text.And(say("No member is connected."))
	case r.Unsubscribed:
		text = text.And(say("No member subscribes to it."))
	case r.Filter != "":
		text = text.And(say("Its filter will reject it: %s", r.Filter))
	}
	return text
}

func describeHeld(r *protocol.MessageReader, who *protocol.Phrase) *protocol.Phrase {
	if r.Behind > 0 {
		return say("Received by %s, and possibly finished. The group's offset waits at an earlier message. Distance: %d.",
			readerName(r.Group, cmp.Or(r.Member, r.Holder)), r.Behind)
	}
	var text *protocol.Phrase
	switch {
	case r.Member != "":
		text = say("Held by %s.", who)
	case r.Holder != "":
		text = say("Held by %s.", readerName(r.Group, r.Holder))
	case r.OnlyMember != "":
		text = say("Held by %s, whose only connected member is %s.", who, r.OnlyMember)
	default:
		text = say("Held by %s. Brokers cannot tell which member has it.", who)
	}
	if !r.Pops {
		return text.And(say("Brokers learn that it is finished only when the group commits its offset."))
	}
	if r.Deliveries > 1 {
		text = text.And(say("Deliveries so far: %d.", r.Deliveries))
	}
	if r.VisibleAt > 0 {
		text = text.And(say("Without an acknowledgement, it returns at %s.", time.UnixMilli(r.VisibleAt)))
	}
	return text
}

// describePassed says what the brokers can tell about a message that a reader is past.
func describePassed(r *protocol.MessageReader, who *protocol.Phrase) *protocol.Phrase {
	switch {
	case r.AfterStart && (r.Pops || r.Connected == 0): // The broker does not know the filter.
		return say("Consumed by %s, unless its filter rejected it.", who)
	case r.AfterStart:
		return say("Consumed by %s.", who)
	case r.Pops || !r.NotSkipped:
		return say("Consumed or skipped by %s. Brokers cannot tell which.", who)
	case r.Connected == 0:
		return say("Consumed by %s, unless its filter rejected it or the group first started after it. Brokers cannot tell which.", who)
	}
	return say("Consumed by %s, unless the group first started after it.", who)
}

// Group is the state of one consumer group.
type Group struct {
	Name string
	// MessageState has the status of the group's newest retry or dead letter, if the group has finished the copy itself.
	protocol.MessageState
	// Offline is true if the group has no members, so that its filter is unknown.
	Offline bool
	// Consumed is true if a client has reported success.
	Consumed bool
	// Unskipped is true if the status is protocol.StatusPassed, and no reset or skip has moved the group past the message.
	// Certain is true if the group then has also neither started after the message nor rejected it with a filter.
	Unskipped, Certain bool
	// DeadLetter is set if the status is protocol.StatusDeadLetter and the dead letter was found.
	DeadLetter *Copy
	// Err is why the status is unknown. It may be nil.
	Err error
}

// Groups returns the state of each group that can get one copy of the message, sorted by name. It includes the groups
// that are only known from traced events.
func (s *Story) Groups(m *messageadmin.Stored) (groups []Group) {
	i := slices.IndexFunc(s.copies, func(c *Copy) bool { return c.Is(m) })
	if i < 0 {
		return nil
	}
	c := s.copies[i]
	listed := map[string]bool{}
	for _, r := range c.Readers {
		if !listed[r.Group] {
			listed[r.Group] = true
			groups = append(groups, s.groupOf(c, &r))
		}
	}
	for name := range s.consumed {
		if !listed[name] && c.Topic == s.Topic {
			groups = append(groups, Group{Name: name, MessageState: protocol.MessageState{Status: protocol.StatusUnknown}, Consumed: true})
		}
	}
	slices.SortFunc(groups, func(a, b Group) int { return cmp.Compare(a.Name, b.Name) })
	return groups
}

// setCertainty sets what describePassed says about a reader.
func (g *Group) setCertainty(r *protocol.MessageReader) {
	passed := r.Status == protocol.StatusPassed && r.SkippedAt == 0 && !r.BeforeStart && !r.MayHaveFailed
	g.Unskipped = passed && (r.AfterStart || (r.NotSkipped && !r.Pops))
	g.Certain = passed && r.AfterStart && !r.Pops && r.Connected > 0
}

func (s *Story) groupOf(c *Copy, r *protocol.MessageReader) Group {
	g := Group{
		Name:         r.Group,
		MessageState: protocol.MessageState{Status: r.Status, Pops: r.Pops, Side: r.Side},
		Offline:      r.Connected == 0,
		Consumed:     s.consumed[r.Group],
		Err:          c.errs[r.Group],
	}
	g.setCertainty(r)
	if r.Member != "" {
		g.Status = protocol.StatusBroadcast
		return g
	}
	if returned := s.handedBack(r.Group, c); returned != nil {
		g.Status, g.Side = protocol.StatusOtherSide, returned.Group
		return g
	}
	own := s.byGroup[r.Group]
	finished := []string{protocol.StatusPassed, protocol.StatusAcknowledged, protocol.StatusOtherSide}
	if len(own) == 0 || compareCopies(own[len(own)-1], c) <= 0 || !slices.Contains(finished, r.Status) {
		return g
	}
	switch last := own[len(own)-1]; {
	case protocol.IsDeadLetterTopic(last.Topic):
		g.Status, g.DeadLetter = protocol.StatusDeadLetter, last
	case len(last.Readers) > 0:
		g.Status = last.Readers[0].Status
		g.setCertainty(&last.Readers[0])
	default:
		g.Status = protocol.StatusWaiting
	}
	g.Side = ""
	return g
}
