// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package console

import (
	"context"
	"time"

	"github.com/goddard-mq/goddard/internal/admin/safety"
	"github.com/goddard-mq/goddard/internal/admin/topicadmin"
)

// purgeRequest selects the messages of a purge. All must be given explicitly, so that a forgotten or misspelled time
// does not empty the topic.
type purgeRequest struct {
	topicName
	All    bool      `json:"all" doc:"true to remove all messages; give either all or before"`
	Before time.Time `json:"before" doc:"remove only the messages that were stored before this time"`
}

type purgeEffect struct {
	Removed int64 `json:"removed" doc:"number of messages that the purge removes"`
	Kept    int64 `json:"kept" doc:"number of messages that stay in the topic"`
	warned
}

type purgeResult struct {
	done
	purgeEffect
}

func (in *purgeRequest) plan(ctx context.Context, c *call) (topicadmin.Purges, *purgeEffect, error) {
	var before *time.Time
	if !in.Before.IsZero() {
		before = &in.Before
	}
	if in.All == (before != nil) {
		return nil, nil, invalid("choose either all messages (all) or a time (before)")
	}
	planned, err := topicadmin.PlanPurge(ctx, c.admin, c.target, in.Topic, before)
	if err != nil {
		return nil, nil, err
	}
	warnings, err := c.planned(safety.TopicPurge(ctx, c.admin, c.target, in.Topic, planned))
	if err != nil {
		return nil, nil, err
	}
	effect := &purgeEffect{warned: *warnings}
	effect.Removed, effect.Kept = planned.Count()
	return planned, effect, nil
}

// planPurge returns what purgeTopic would do with the same parameters.
func planPurge(ctx context.Context, c *call, in *purgeRequest) (*purgeEffect, error) {
	_, effect, err := in.plan(ctx, c)
	return effect, err
}

func purgeTopic(ctx context.Context, c *call, in *purgeRequest) (*purgeResult, error) {
	planned, effect, err := in.plan(ctx, c)
	if err != nil {
		return nil, err
	}
	if _, err := topicadmin.Purge(ctx, c.admin, in.Topic, planned); err != nil {
		return nil, err
	}
	text := c.say("Topic %s was purged. Messages removed: %d.", in.Topic, effect.Removed)
	return &purgeResult{done{Message: text}, *effect}, nil
}

// Purgeable reports whether the topic is of a kind that brokers can purge.
func (p *topicPage) Purgeable() bool {
	return p.Kind != kindSystem && !p.Compacted() && p.Attributes["message.type"] != "LITE"
}
