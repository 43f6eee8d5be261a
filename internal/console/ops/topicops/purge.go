// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package topicops

import (
	"context"
	"errors"
	"time"

	"github.com/goddard-mq/goddard/internal/admin/change"
	"github.com/goddard-mq/goddard/internal/console/api"
	"github.com/goddard-mq/goddard/internal/console/apierror"
	"github.com/goddard-mq/goddard/internal/console/naming"
)

// purgeRequest selects the messages of a purge. All must be given explicitly, so that a forgotten or misspelled time
// does not empty the topic.
type purgeRequest struct {
	api.TopicName
	All    bool      `json:"all" doc:"true to remove all messages; give either all or before"`
	Before time.Time `json:"before" doc:"remove only the messages that were stored before this time"`
}

type purgeEffect struct {
	Removed int64 `json:"removed" doc:"number of messages that the purge removes"`
	Kept    int64 `json:"kept" doc:"number of messages that stay in the topic"`
	api.Warned
}

type purgePreview struct {
	purgeEffect
	Plan *api.Plan `json:"plan" doc:"what the purge would do"`
}

type purgeInput struct {
	purgeRequest
	api.Confirming
}

type PurgeResult struct {
	api.Done
	purgeEffect
}

// change checks the parameters, and returns their change.
func (in *purgeRequest) change() (*change.Purge, error) {
	purge := &change.Purge{Topic: in.Topic}
	if !in.Before.IsZero() {
		purge.Before = &in.Before
	}
	if in.All == (purge.Before != nil) {
		return nil, apierror.About("before", apierror.Invalid("either enter a time here, or choose all messages"),
			apierror.Invalid("choose either all messages (all) or a time (before)"))
	}
	return purge, nil
}

func effectOf(purge *change.Purge, plan *api.Plan) purgeEffect {
	removed, kept := purge.Parts.Count()
	return purgeEffect{removed, kept, plan.Costs()}
}

// PlanPurge returns what PurgeTopic would do with the same parameters.
func PlanPurge(ctx context.Context, c *api.Call, in *purgeRequest) (*purgePreview, error) {
	purge, err := in.change()
	if err != nil {
		return nil, err
	}
	plan, err := c.Preview(ctx, purge)
	if err != nil {
		return nil, err
	}
	shown := c.Translate(plan)
	return &purgePreview{effectOf(purge, shown), shown}, nil
}

func PurgeTopic(ctx context.Context, c *api.Call, in *purgeInput) (*PurgeResult, error) {
	purge, err := in.change()
	if err != nil {
		return nil, err
	}
	plan, err := c.Approve(ctx, purge, in.Confirming)
	if preview, ok := errors.AsType[*api.PlanError](err); ok && preview.DryRun { // The result has further fields.
		return &PurgeResult{api.Done{Message: c.Say("Nothing was changed."), Plan: preview.Plan}, effectOf(purge, preview.Plan)}, nil
	}
	if err != nil {
		return nil, err
	}
	if _, err := plan.Apply(ctx); err != nil {
		return nil, err
	}
	effect := effectOf(purge, c.Translate(plan))
	text := c.Say("Topic %s was purged. Messages removed: %d.", in.Topic, effect.Removed)
	return &PurgeResult{api.Done{Message: text}, effect}, nil
}

// Purgeable reports whether the topic is of a kind that brokers can purge.
func (p *TopicPage) Purgeable() bool {
	return p.Kind != naming.KindSystem && !p.Compacted() && p.Attributes["message.type"] != "LITE"
}
