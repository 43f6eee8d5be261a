// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package api

import (
	"cmp"
	"context"
	"net/http"
	"net/url"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/change"
	"github.com/goddard-mq/goddard/internal/admin/safety"
	"github.com/goddard-mq/goddard/internal/console/apierror"
)

// Confirming holds the parameters of a change that has a plan.
type Confirming struct {
	DryRun  bool   `json:"dryRun" doc:"true changes nothing, and returns the plan; default: false"`
	Confirm string `json:"confirm" secret:"true" doc:"token of the plan that you accept, or the word yes for any plan; without it, a change that loses messages is refused with the status 409 and its plan"`
}

// IsDryRun reports whether the request only asks for the plan.
func (in Confirming) IsDryRun() bool { return in.DryRun }

// Confirmable is implemented by the parameters that embed Confirming.
type Confirmable interface{ IsDryRun() bool }

func (in Confirming) answer() string { return in.Confirm }

func (in *Confirming) askForPlan() { in.DryRun = true }

// clockOf returns the moment from which the times in some parameters are counted, such as "3m". That is now, unless
// they have the token of a plan: the times must then mean what they have meant in the plan.
func clockOf(in any, values url.Values, now time.Time) time.Time {
	if confirming, ok := in.(interface{ answer() string }); ok {
		answer, _ := change.ParseAnswer(cmp.Or(confirming.answer(), values.Get("confirm"))) // Approve reports an invalid one.
		if planned, found := answer.Clock(); found {
			return planned.In(now.Location())
		}
	}
	return now
}

// PlansPrefix precedes the path of a change in a request for its plan. Unlike with the parameter dryRun, a server that
// has no plans refuses such a request, instead of making the change.
const PlansPrefix = "/plans"

// Planning returns the operation that answers with the plan of o, or nil if o has no plan.
func (o *Operation) Planning() *Operation {
	type planned interface{ askForPlan() }
	if !reflect.PointerTo(o.In).Implements(reflect.TypeFor[planned]()) {
		return nil
	}
	planning := *o
	planning.Run = func(ctx context.Context, c *Call, in any) (any, error) {
		in.(planned).askForPlan()
		return o.Run(ctx, c, in)
	}
	return &planning
}

// Forcing holds the parameters of a change that brokers refuse if it removes unread messages.
type Forcing struct {
	Force bool `json:"force" doc:"true means the same as confirm=yes"`
	Confirming
}

// Answer returns the parameters for Call.Approve.
func (in Forcing) Answer() Confirming {
	if in.Force {
		in.Confirm = "yes"
	}
	return in.Confirming
}

// Plan is the translation of a change.Plan.
type Plan struct {
	Token             string     `json:"token" doc:"value of the parameter confirm that accepts this plan, and no higher count"`
	NeedsConfirmation bool       `json:"needsConfirmation" doc:"true if the change loses something, or if that could not be checked"`
	Sending           bool       `json:"sending,omitempty" doc:"true if traffic still raises some counts, see grows; the token then also accepts that growth"`
	Scope             string     `json:"scope,omitempty" doc:"how the times in the request were understood, for people; present only for a replay"`
	Lost              []PlanItem `json:"lost" doc:"what the change loses"`
	Stays             []PlanItem `json:"stays" doc:"what the change leaves as it is"`
	Effects           []PlanItem `json:"effects" doc:"what else the change does"`
	Warned
}

// PlanItem is a count in a plan.
type PlanItem struct {
	Kind          string `json:"kind" enum:"unread|retries|dead-letters|timed|delayed|values|history|transactions|keys|clients|stored|again|resend|resent" doc:"what is counted"`
	Count         int64  `json:"count" doc:"number of messages, transactions, keys or hosts"`
	Group         string `json:"group,omitempty" doc:"consumer group that the count is about; absent if it is about none or several"`
	Topic         string `json:"topic,omitempty" doc:"topic that the count is about; absent unless the plan counts by topic"`
	IgnoresFilter bool   `json:"ignoresFilter,omitempty" doc:"true if the count includes messages that the group's filter passes over"`
	Grows         bool   `json:"grows,omitempty" doc:"true if traffic still raises the count; the token accepts that growth"`
	Text          string `json:"text" doc:"description for people"`
}

// Unconfirmed is the body of the response to a change that needs a confirmation.
type Unconfirmed struct {
	apierror.Failure
	Plan *Plan `json:"plan,omitempty" doc:"what the change would do; absent if the conflict has another cause"`
}

// PlanError ends an operation that has a plan and has changed nothing, because it is a dry run or is not confirmed.
type PlanError struct {
	error
	Plan   *Plan
	DryRun bool
}

func (e *PlanError) Unwrap() error { return e.error }

// Translate returns a plan in the user's language, without the names of groups that the user may not see.
func (c *Call) Translate(p *change.Plan) *Plan {
	items := func(all []change.Item) []PlanItem {
		list := []PlanItem{}
		for _, item := range all {
			if item.Group != "" && !c.MaySee(item.Group) {
				grows := item.Grows
				item = change.Unnamed(item.Kind, item.Count)
				item.Grows = grows
			}
			list = append(list, PlanItem{
				Kind:          string(item.Kind),
				Count:         item.Count,
				Group:         item.Group,
				Topic:         item.Topic,
				IgnoresFilter: item.IgnoresFilter,
				Grows:         item.Grows,
				Text:          item.Sentence().In(c.Say),
			})
		}
		return list
	}
	if !c.Clock.IsZero() {
		p.MarkClock(c.Clock)
	}
	return &Plan{
		Token:             p.Token(),
		NeedsConfirmation: p.NeedsAnswer(),
		Sending:           p.Sending,
		Lost:              items(p.Lost),
		Stays:             items(p.Stays),
		Effects:           items(p.Effects),
		Warned:            c.Warn(p.Remarks()),
	}
}

// Costs returns the losses in the form of warnings, followed by the plan's own warnings.
func (p *Plan) Costs() (w Warned) {
	for _, item := range p.Lost {
		w.Warnings = append(w.Warnings, warning{string(safety.Unread), item.Text})
	}
	return Warned{slices.Concat(w.Warnings, p.Warnings)}
}

// Preview returns the plan of a change in the selected cluster, for a user who has not answered yet.
func (c *Call) Preview(ctx context.Context, what change.Change) (*change.Plan, error) {
	return change.Make(ctx, c.Admin, c.Target, what, change.Answer{})
}

// Approve returns the plan of a change in the selected cluster if it may be applied now, and otherwise a *PlanError.
func (c *Call) Approve(ctx context.Context, what change.Change, in Confirming) (*change.Plan, error) {
	return c.ApproveAt(ctx, c.Target, what, in)
}

// ApproveAt is Approve for a part of the cluster.
func (c *Call) ApproveAt(ctx context.Context, t admin.Target, what change.Change, in Confirming) (*change.Plan, error) {
	answer, err := change.ParseAnswer(in.Confirm)
	if err != nil {
		return nil, apierror.Invalid("%s: %v", "confirm", err)
	}
	if in.DryRun && in.Confirm == "yes" { // Only a plan that waits for an answer has a token that is bound to its topic.
		answer = change.Answer{}
	}
	plan, err := change.Make(ctx, c.Admin, t, what, answer)
	if err != nil {
		return nil, err
	}
	shown := c.Translate(plan)
	var costs []string
	for _, w := range shown.Costs().Warnings {
		costs = append(costs, w.Text)
	}
	switch {
	case in.DryRun:
		return nil, &PlanError{apierror.Refused(http.StatusOK, "Nothing was changed."), shown, true}
	case plan.Check() == nil:
		if len(plan.Lost) > 0 {
			c.Note("lost", lostCounts(plan))
		}
		return plan, nil
	case in.Confirm != "":
		err = apierror.Refused(http.StatusConflict, "nothing was changed, because the plan is now another one: confirm the new plan")
	default:
		err = apierror.Refused(http.StatusConflict, "nothing was changed: %s. To make the change anyway, confirm it", strings.Join(costs, "; "))
	}
	return nil, &PlanError{err, shown, false}
}

// lostCounts returns the losses of a plan by kind, for the audit log.
func lostCounts(p *change.Plan) map[change.Kind]int64 {
	counts := map[change.Kind]int64{}
	for _, item := range p.Lost {
		counts[item.Kind] += item.Count
	}
	return counts
}
