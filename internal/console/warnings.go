// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package console

import (
	"cmp"
	"context"
	"net/http"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/clusteradmin"
	"github.com/goddard-mq/goddard/internal/admin/safety"
	"github.com/goddard-mq/goddard/internal/admin/topicadmin"
)

// warned lists what a change costs, see package safety.
type warned struct {
	Warnings []warning `json:"warnings,omitempty" doc:"consequences of the change that you should know about; absent if there are none"`
}

type warning struct {
	Kind string `json:"kind" enum:"unreadable|unread|retention|in-use|order|duplicates|no-tier|no-lite|last-values|history|unchecked" doc:"kind of the warning, for use by programs"`
	Text string `json:"text" doc:"description of the consequence for people"`
}

// doneWarned is the result of a change that has safety rules.
type doneWarned struct {
	done
	warned
}

// warn translates warnings.
func (c *call) warn(warnings safety.Warnings) (w warned) {
	for _, one := range warnings {
		w.Warnings = append(w.Warnings, warning{string(one.Kind), one.In(c.say)})
	}
	return w
}

// planTopic returns the warnings about changeTopic with the same parameters.
func planTopic(ctx context.Context, c *call, in *topicChange) (*warned, error) {
	configs, err := topicadmin.TopicConfigs(ctx, c.admin, c.target, in.Topic)
	if err != nil {
		return nil, err
	}
	return in.plan(ctx, c, configs)
}

// plan checks a change of a topic with some settings, and returns its warnings.
func (in *topicChange) plan(ctx context.Context, c *call, configs safety.Configs) (*warned, error) {
	if _, known := accesses[in.Permission]; !known {
		return nil, invalid("permission=%d: want 2, 4 or 6", in.Permission)
	}
	if err := clusteradmin.CheckQueueCount(in.Queues); err != nil {
		return nil, err
	}
	changed := safety.Configs{}
	for _, broker := range admin.SortedKeys(configs) {
		old := configs[broker]
		if in.Queues != 0 && in.Queues < old.WriteQueueNums {
			return nil, invalid("topic %s has %d queues at %s: to remove queues without losing messages, use 'goddard topic shrink'", in.Topic, old.WriteQueueNums, broker)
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
	return c.planned(safety.NewChecker(ctx, c.admin, c.target).Topic(ctx, in.Topic, configs, changed))
}

// planned translates the warnings of a plan. It returns an error if a rule could not be checked.
func (c *call) planned(warnings safety.Warnings) (*warned, error) {
	if w := warnings.First(safety.Unchecked); w != nil {
		return nil, refused(http.StatusBadGateway, "%s", w.In(c.say))
	}
	return new(c.warn(warnings)), nil
}
