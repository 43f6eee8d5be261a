// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package groupops

import (
	"context"
	"net/url"
	"slices"
	"time"

	"github.com/goddard-mq/goddard/internal/admin/change"
	"github.com/goddard-mq/goddard/internal/admin/groupadmin"
	"github.com/goddard-mq/goddard/internal/admin/messageadmin"
	"github.com/goddard-mq/goddard/internal/admin/topicadmin"
	"github.com/goddard-mq/goddard/internal/console/api"
	"github.com/goddard-mq/goddard/internal/console/apierror"
	"github.com/goddard-mq/goddard/internal/console/watch"
	"github.com/goddard-mq/goddard/internal/parallel"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

type resetInput struct {
	api.GroupName
	Topic string    `json:"topic" need:"true" doc:"topic in which the group's offsets are reset"`
	To    string    `json:"to" enum:"beginning|end|time|asOf" need:"true" doc:"where the group continues: at the oldest stored message, after the newest message, at the given time, or where it was at the time asOf"`
	Time  time.Time `json:"time" doc:"required if the parameter to is time; the group continues with the first message that was stored at or after this time"`
	AsOf  time.Time `json:"asOf" doc:"required if the parameter to is asOf; the group continues where it was at this time, or up to about 15 s earlier"`
}

// ResetPage shows what a reset of offsets changes.
type ResetPage struct {
	Input   resetInput     `json:"-"`
	Topics  []string       `json:"-"`
	Changes []offsetChange `json:"changes" doc:"change of the offset in each queue"`
	Again   int64          `json:"consumedAgain" doc:"number of messages that the group would consume again"`
	Skipped int64          `json:"skipped" doc:"number of unread messages that the group would skip"`
	First   time.Time      `json:"firstStored,omitzero" doc:"time at which the oldest repeated or skipped message was stored; absent if no such message could be read"`
	Last    time.Time      `json:"lastStored,omitzero" doc:"time at which the newest repeated or skipped message was stored; absent if no such message could be read"`

	OtherSides []string `json:"otherSides,omitempty" doc:"the lanes of the group, or its base; the numbers include their messages, which the reset does not affect"`

	Plan *api.Plan `json:"plan" doc:"what the reset would do"`
}

// InFuture reports whether the group would continue at a time that is not reached yet.
func (p *ResetPage) InFuture() bool { return p.Input.Time.After(time.Now()) }

type offsetChange struct {
	Broker  string `json:"broker" doc:"name of the broker"`
	Queue   int32  `json:"queue" doc:"id of the queue at its broker"`
	From    int64  `json:"from" doc:"offset of the group before the reset"`
	To      int64  `json:"to" doc:"offset of the group after the reset"`
	Again   int64  `json:"consumedAgain" doc:"number of messages of the queue that the group would consume again"`
	Skipped int64  `json:"skipped" doc:"number of unread messages of the queue that the group would skip"`
}

// change checks the parameters, and returns their change.
func (in *resetInput) change() (*change.Move, error) {
	if in.To != "time" {
		in.Time = time.Time{}
	}
	if in.To != "asOf" {
		in.AsOf = time.Time{}
	}
	if (in.To == "time" || in.To == "asOf") && in.Time.IsZero() && in.AsOf.IsZero() {
		return nil, apierror.Invalid("enter the time at which the group continues")
	}
	to := &groupadmin.Position{At: in.Time, AsOf: in.AsOf, Latest: in.To == "end"}
	return &change.Move{Group: in.Group, Topic: in.Topic, To: to}, nil
}

func PreviewReset(ctx context.Context, c *api.Call, in *resetInput) (*ResetPage, error) {
	move, err := in.change()
	if err != nil {
		return nil, err
	}
	planned, err := c.Preview(ctx, move)
	if err != nil {
		return nil, err
	}
	plan := move.Offsets
	p := &ResetPage{Input: *in, Changes: []offsetChange{}, OtherSides: plan.OtherSides, Plan: c.Translate(planned)}
	for i := range plan.Changes {
		ch := &plan.Changes[i]
		p.Changes = append(p.Changes, offsetChange{ch.Broker.Name, ch.QueueID, ch.From, ch.To, ch.Again(), ch.Skipped()})
		p.Again, p.Skipped = p.Again+ch.Again(), p.Skipped+ch.Skipped()
	}
	p.setTimes(ctx, c, plan.Changes)
	return p, nil
}

// setTimes sets when the first and the last message were stored that are consumed again or skipped. It leaves out those that cannot be read.
func (p *ResetPage) setTimes(ctx context.Context, c *api.Call, changes []groupadmin.OffsetChange) {
	var ends []topicadmin.QueueSpan // the first and the last message of each queue
	for i := range changes {
		ch := &changes[i]
		if first, end := max(min(ch.From, ch.To), ch.First), max(ch.From, ch.To); first < end && ch.QueueID != protocol.AllLiteTopics {
			s := topicadmin.QueueSpan{Broker: ch.Broker, Topic: ch.Topic, QueueID: ch.QueueID, First: first, End: first + 1}
			ends = append(ends, s)
			s.First, s.End = end-1, end
			ends = append(ends, s)
		}
	}
	times := make([]time.Time, len(ends))
	parallel.For(api.MaxParallel, len(ends), func(i int) {
		for m, err := range messageadmin.Messages(ctx, c.Admin, ends[i]) {
			if err == nil {
				times[i] = m.StoredAt()
			}
		}
	})
	for _, t := range times {
		if !t.IsZero() && (p.First.IsZero() || t.Before(p.First)) {
			p.First = t
		}
		if t.After(p.Last) {
			p.Last = t
		}
	}
}

type resetChange struct {
	resetInput
	api.Confirming
}

func ResetOffsets(ctx context.Context, c *api.Call, in *resetChange) (*api.Done, error) {
	move, err := in.change()
	if err != nil {
		return nil, err
	}
	plan, err := c.Approve(ctx, move, in.Confirming)
	if err != nil {
		return nil, err
	}
	if err := setOffsets(ctx, c, plan, move, ""); err != nil {
		return nil, err
	}
	return &api.Done{Message: c.Say("Group %s continues at the new offsets.", in.Group), Location: "/groups/" + url.PathEscape(in.Group)}, nil
}

// setOffsets applies the plan of a move, and records it for the page of the group and for the audit log. For place, see Reset.Place.
func setOffsets(ctx context.Context, c *api.Call, approved *change.Plan, move *change.Move, place string) error {
	plan := move.Offsets
	c.Note("oldOffsets", watch.OldOffsets(plan))
	// The number of consumed messages is computed from offsets. This entry is for the case that they are read during the change.
	c.Watcher.Resets.Add(c.Snap.Cluster, &groupadmin.OffsetPlan{Group: plan.Group}, "")
	brokers, err := approved.Apply(ctx)
	plan.Changes = slices.DeleteFunc(plan.Changes, func(ch groupadmin.OffsetChange) bool { return !slices.Contains(brokers, ch.Broker) })
	c.Watcher.Resets.Add(c.Snap.Cluster, plan, place)
	skipped, again := int64(0), int64(0)
	for i := range plan.Changes {
		skipped, again = skipped+plan.Changes[i].Skipped(), again+plan.Changes[i].Again()
	}
	c.Note("skipped", skipped)
	c.Note("consumedAgain", again)
	return err
}
