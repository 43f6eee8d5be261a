// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package topicops

import (
	"cmp"
	"context"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/clusteradmin"
	"github.com/goddard-mq/goddard/internal/admin/safety"
	"github.com/goddard-mq/goddard/internal/admin/topicadmin"
	"github.com/goddard-mq/goddard/internal/console/api"
	"github.com/goddard-mq/goddard/internal/console/apierror"
)

// PlanTopic returns the warnings about ChangeTopic with the same parameters.
func PlanTopic(ctx context.Context, c *api.Call, in *topicChange) (*api.Warned, error) {
	configs, err := topicadmin.TopicConfigs(ctx, c.Admin, c.Target, in.Topic)
	if err != nil {
		return nil, err
	}
	return in.plan(ctx, c, configs)
}

// plan checks a change of a topic with some settings, and returns its warnings.
func (in *topicChange) plan(ctx context.Context, c *api.Call, configs safety.Configs) (*api.Warned, error) {
	if _, known := Accesses[in.Permission]; !known {
		return nil, apierror.Invalid("permission=%d: want 2, 4 or 6", in.Permission)
	}
	if err := clusteradmin.CheckQueueCount(in.Queues); err != nil {
		return nil, err
	}
	changed := safety.Configs{}
	for _, broker := range admin.SortedKeys(configs) {
		old := configs[broker]
		if in.Queues != 0 && in.Queues < old.WriteQueueNums {
			return nil, apierror.Invalid("topic %s has %d queues at %s: to remove queues without losing messages, use 'goddard topic shrink'", in.Topic, old.WriteQueueNums, broker)
		}
		window, err := in.of(old.Attributes)
		if err != nil {
			return nil, err
		}
		next := old.Clone()
		next.ReadQueueNums, next.WriteQueueNums = max(old.ReadQueueNums, in.Queues), max(old.WriteQueueNums, in.Queues)
		next.Perm, next.Attributes = old.Perm&^6|cmp.Or(in.Permission, old.Perm&6), dedupAttributes(window)
		if _, err := setRetention(next.Attributes, old.Attributes, in.Retention); err != nil {
			return nil, err
		}
		changed[broker] = topicadmin.WithChanges(next, old.Attributes)
	}
	return c.Planned(safety.NewChecker(ctx, c.Admin, c.Target).Topic(ctx, in.Topic, configs, changed))
}
