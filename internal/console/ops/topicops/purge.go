// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package topicops

import (
	"context"
	"time"

	"github.com/goddard-mq/goddard/internal/admin/safety"
	"github.com/goddard-mq/goddard/internal/admin/topicadmin"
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

type PurgeResult struct {
	api.Done
	purgeEffect
}

func (in *purgeRequest) plan(ctx context.Context, c *api.Call) (topicadmin.Purges, *purgeEffect, error) {
	var before *time.Time
	if !in.Before.IsZero() {
		before = &in.Before
	}
	if in.All == (before != nil) {
		return nil, nil, apierror.Invalid("choose either all messages (all) or a time (before)")
	}
	planned, err := topicadmin.PlanPurge(ctx, c.Admin, c.Target, in.Topic, before)
	if err != nil {
		return nil, nil, err
	}
	warnings, err := c.Planned(safety.TopicPurge(ctx, c.Admin, c.Target, in.Topic, planned))
	if err != nil {
		return nil, nil, err
	}
	effect := &purgeEffect{Warned: *warnings}
	effect.Removed, effect.Kept = planned.Count()
	return planned, effect, nil
}

// PlanPurge returns what PurgeTopic would do with the same parameters.
func PlanPurge(ctx context.Context, c *api.Call, in *purgeRequest) (*purgeEffect, error) {
	_, effect, err := in.plan(ctx, c)
	return effect, err
}

func PurgeTopic(ctx context.Context, c *api.Call, in *purgeRequest) (*PurgeResult, error) {
	planned, effect, err := in.plan(ctx, c)
	if err != nil {
		return nil, err
	}
	if _, err := topicadmin.Purge(ctx, c.Admin, in.Topic, planned); err != nil {
		return nil, err
	}
	text := c.Say("Topic %s was purged. Messages removed: %d.", in.Topic, effect.Removed)
	return &PurgeResult{api.Done{Message: text}, *effect}, nil
}

// Purgeable reports whether the topic is of a kind that brokers can purge.
func (p *TopicPage) Purgeable() bool {
	return p.Kind != naming.KindSystem && !p.Compacted() && p.Attributes["message.type"] != "LITE"
}
