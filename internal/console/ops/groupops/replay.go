// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package groupops

import (
	"context"
	"errors"
	"net/http"
	"time"

	"github.com/goddard-mq/goddard/internal/admin/messageadmin"
	"github.com/goddard-mq/goddard/internal/admin/replay"
	"github.com/goddard-mq/goddard/internal/admin/safety"
	"github.com/goddard-mq/goddard/internal/console/api"
	"github.com/goddard-mq/goddard/internal/console/apierror"
	"github.com/goddard-mq/goddard/internal/console/resend"
)

type replayInput struct {
	api.GroupName
	From     time.Time `json:"from" need:"true" doc:"first time of consumption"`
	Until    time.Time `json:"until" doc:"last time of consumption; default: now"`
	Topic    string    `json:"topic" doc:"only the messages of this topic, with their retries; default: all topics"`
	Rate     float64   `json:"rate" doc:"maximum number of messages to send per second; default: no limit"`
	Continue string    `json:"continue" doc:"the field replay.next of a job that has ended early; a job can be continued once; default: the beginning"`
	api.Confirming
}

// change checks the parameters, and returns their change.
func (in *replayInput) change(now time.Time) (*replay.Replay, error) {
	if in.Rate < 0 {
		return nil, apierror.Invalid("rate=%g: want 0 or more", in.Rate)
	}
	r := &replay.Replay{Group: in.Group, Topic: in.Topic, From: in.From, Until: in.Until, Rate: in.Rate}
	if r.Until.IsZero() || r.Until.After(now) {
		r.Until = now
	}
	var err error
	r.Next, err = replay.ParseCursor(in.Continue)
	return r, err
}

// ReplayGroup starts a job that sends a group again what it has consumed.
func ReplayGroup(ctx context.Context, c *api.Call, in *replayInput) (*api.Done, error) {
	r, err := in.change(c.Clock)
	if err != nil {
		return nil, err
	}
	state := resend.JobState{Group: in.Group, User: c.User.Name}
	state.Replay = resend.ReplayState{From: r.From, Until: r.Until, Topic: r.Topic, Rate: r.Rate, Next: in.Continue}
	earlier, err := c.Jobs.Continuable(in.Group, state.Replay)
	if err != nil {
		return nil, err
	}
	plan, err := c.Approve(ctx, r, in.Confirming)
	if asked, ok := errors.AsType[*api.PlanError](err); ok {
		asked.Plan.Scope = c.Say("the replay covers what was consumed from %s until %s", safety.Instant(r.From), safety.Instant(r.Until))
	}
	if err != nil {
		return nil, err
	}
	if r.Total == 0 {
		return nil, safety.Refusal{Phrase: r.Nothing()}
	}
	if !c.Jobs.Reserve(in.Group) {
		return nil, apierror.Refused(http.StatusConflict, "group %s has a running job: wait until it ends, or stop it", in.Group)
	}
	if _, err = plan.Apply(ctx); err == nil && earlier != "" {
		err = c.Jobs.Continue(ctx, earlier)
	}
	if err != nil {
		c.Jobs.Release(in.Group)
		return nil, err
	}
	c.Note("messages", r.Total)
	state.Total = r.Total
	id := c.Jobs.Start(state, nil, func(ctx context.Context, report func(messageadmin.Resent) error) error {
		memory, release := c.JobMemory("replay job of " + in.Group)
		defer release()
		_, err := r.Send(c.User.Attribute(ctx), c.Admin, memory, report)
		return err
	})
	return &api.Done{Message: c.Say("The replay has started."), Location: "/jobs/" + id}, nil
}
