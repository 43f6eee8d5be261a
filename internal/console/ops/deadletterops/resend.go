// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package deadletterops

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/change"
	"github.com/goddard-mq/goddard/internal/admin/groupadmin"
	"github.com/goddard-mq/goddard/internal/admin/messageadmin"
	"github.com/goddard-mq/goddard/internal/admin/topicadmin"
	"github.com/goddard-mq/goddard/internal/console/api"
	"github.com/goddard-mq/goddard/internal/console/apierror"
	"github.com/goddard-mq/goddard/internal/console/resend"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

type resendInput struct {
	api.GroupName
	Places []string `json:"places" selects:"true" doc:"positions of the dead letters to resend, each in the form broker:queue@offset, which may be followed by a space and the id that the message must have; if given, it must not be empty, and only state still filters; default: all dead letters that match the filters"`
	letterFilter
	ToTopic bool    `json:"toTopic" doc:"true sends the messages to their original topic, where all groups receive them; default: only this group receives them"`
	Rate    float64 `json:"rate" doc:"maximum number of messages to resend per second; default: no limit"`
	State   string  `json:"state" enum:"open|resent|all" doc:"which dead letters to resend; open means those that have not been resent yet; default: open"`
	api.Confirming
}

// resendConflict returns the refusal of a resend while another one is running.
func resendConflict(group string) error {
	return apierror.Refused(http.StatusConflict, "dead letters of group %s are being resent: wait until that ends, or stop the job",
		group)
}

// ResendDeadLetters starts a job. The brokers refuse it if another resend has any of its dead letters. RocketMQ's
// brokers cannot do that, so a console also runs only one job for each group.
func ResendDeadLetters(ctx context.Context, c *api.Call, in *resendInput) (_ *api.Done, err error) {
	if in.Rate < 0 {
		return nil, apierror.Invalid("rate=%g: want 0 or more", in.Rate)
	}
	if !in.DryRun {
		if !c.Jobs.Reserve(in.Group) {
			if slices.ContainsFunc(c.Jobs.Replays(in.Group), resend.JobState.Running) {
				return nil, apierror.Refused(http.StatusConflict, "group %s has a running job: wait until it ends, or stop it", in.Group)
			}
			return nil, resendConflict(in.Group)
		}
		defer func() {
			if err != nil {
				c.Jobs.Release(in.Group)
			}
		}()
	}
	r := &resending{c: c, in: in, state: resentFilter{cmp.Or(in.State, "open")}}
	plan, err := c.Approve(ctx, r, in.Confirming)
	if err != nil {
		return nil, err
	}
	if _, err := plan.Apply(ctx); err != nil {
		return nil, err
	}
	c.Note("messages", r.total)
	return &api.Done{Message: c.Say("Resending dead letters: %d.", r.total), Location: "/jobs/" + r.jobID}, nil
}

// resending is the change.Change that starts a job.
type resending struct {
	c     *api.Call
	in    *resendInput
	state resentFilter

	letters  *groupadmin.DeadLetters
	missed   error // names the broker groups that the job does not reach
	selected []topicadmin.QueueSpan
	total    int64 // of the selected dead letters
	jobID    string
}

// Subject implements change.Change.
func (r *resending) Subject() string { return "resend " + r.in.Group }

// BoundTopics implements change.OfTopics.
func (r *resending) BoundTopics() []string { return []string{protocol.DeadLetterTopic(r.in.Group)} }

// Describe implements change.Change.
func (r *resending) Describe(ctx context.Context, p *change.Plan) (err error) {
	c, group := r.c, r.in.Group
	p.Bind(r.in.Places, r.in.letterFilter, r.in.ToTopic, r.state.State)
	r.letters, err = groupadmin.ReadDeadLetters(ctx, c.Admin, c.Target, group)
	if r.missed, err = messageadmin.Unreached(ctx, c.Admin, c.Target, protocol.DeadLetterTopic(group), r.letters.Spans, err); err != nil {
		return err
	}
	if err := c.Jobs.Load(ctx, c.Admin, group, r.letters.Spans); err != nil {
		return err
	}
	matching, err := r.matching(ctx, confined(r.letters, p))
	if err != nil {
		return err
	}
	r.selected = r.inState(matching)
	r.total = countOf(r.selected)
	resent := c.Jobs.CountResent(group, matching)
	p.Cause(change.Item{Kind: change.Resend, Count: r.total, Text: protocol.Say("dead letters to resend: %d", r.total)})
	if r.state.State == "open" {
		p.Keep(change.Item{Kind: change.Resent, Count: resent, Text: protocol.Say("left out, because they were resent before: %d", resent)})
	} else {
		p.Cause(change.Item{Kind: change.Again, Count: resent, Text: protocol.Say("resent before, and so delivered once more: %d", resent)})
	}
	return nil
}

// confined returns the dead letters without those that are newer than the answered plan, and marks their ends.
func confined(all *groupadmin.DeadLetters, p *change.Plan) *groupadmin.DeadLetters {
	spans := slices.Clone(all.Spans)
	for i := range spans {
		s := &spans[i]
		name := fmt.Sprintf("end %s:%d", s.Broker.Name, s.QueueID)
		if end, _ := p.Earlier(name); p.Repeats() {
			s.End = max(min(s.End, end), s.First)
		}
		p.Mark(name, s.End)
	}
	return &groupadmin.DeadLetters{Group: all.Group, Spans: spans}
}

// matching returns the dead letters at the places of the request, or those that match its filter, in any state.
func (r *resending) matching(ctx context.Context, letters *groupadmin.DeadLetters) ([]topicadmin.QueueSpan, error) {
	sel := selectLetters(r.c, r.in.Group, r.in.letterFilter, resentFilter{})
	for _, text := range r.in.Places {
		place, err := selectedPlace(ctx, r.c, r.in.Group, text)
		if err != nil {
			return nil, err
		}
		sel.Only = append(sel.Only, place)
		r.missed = nil
	}
	spans, err := messageadmin.Narrow(ctx, r.c.Admin, letters, sel)
	if err != nil || len(sel.Only) > 0 || !r.in.Active() {
		return spans, err
	}
	return sel.Exact(ctx, r.c.Admin, spans, r.c.Reads)
}

// inState returns the parts of spans whose dead letters have the state of the request.
func (r *resending) inState(spans []topicadmin.QueueSpan) (parts []topicadmin.QueueSpan) {
	if r.state.State == "all" || (r.state.State == "open" && !r.c.Jobs.HasResent(r.in.Group)) {
		return spans
	}
	for _, s := range spans {
		for offset := s.First; offset < s.End; offset++ {
			last := len(parts) - 1
			switch {
			case !r.state.matchesTime(r.c.Jobs.ResentAt(r.in.Group, s.At(offset))):
			case last >= 0 && parts[last].At(parts[last].End) == s.At(offset):
				parts[last].End++
			default:
				part := s
				part.First, part.End = offset, offset+1
				parts = append(parts, part)
			}
		}
	}
	return parts
}

func countOf(spans []topicadmin.QueueSpan) int64 {
	return (&groupadmin.DeadLetters{Spans: spans}).Count()
}

// Execute implements change.Change. It returns when the job has started.
func (r *resending) Execute(ctx context.Context, _ *change.Plan) ([]admin.Broker, error) {
	c, in := r.c, r.in
	if r.total == 0 {
		return nil, cmp.Or(r.missed, apierror.Invalid("there is no dead letter to resend"))
	}
	// The job looks at the state again, because another resend may end between the selection and the claim.
	job := &messageadmin.ResendJob{Group: in.Group, Spans: r.selected, ToTopic: in.ToTopic, Rate: in.Rate, Again: r.state.State != "open"}
	if err := job.Check(ctx, c.Admin); err != nil {
		return nil, err
	}
	if err := job.Claim(ctx, c.Admin); errors.Is(err, protocol.ErrResendRunning) {
		return nil, resendConflict(in.Group)
	} else if err != nil {
		return nil, err
	}
	followed, _ := messageadmin.Follow(ctx, c.Admin, c.Target, job) // without it, the outcome is unknown
	state := resend.JobState{Group: in.Group, User: c.User.Name, Total: r.total}
	r.jobID = c.Jobs.Start(state, followed, func(ctx context.Context, report func(messageadmin.Resent) error) error {
		memory, release := c.JobMemory("resend job of " + in.Group)
		defer release()
		job.Memory = memory
		_, err := messageadmin.Resend(c.User.Attribute(ctx), c.Admin, job, report)
		_ = c.Jobs.Load(ctx, c.Admin, in.Group, r.letters.Spans) // The watcher asks again.
		return cmp.Or(err, r.missed)
	})
	return nil, nil
}
