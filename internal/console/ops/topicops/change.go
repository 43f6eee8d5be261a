// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package topicops

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/change"
	"github.com/goddard-mq/goddard/internal/admin/clusteradmin"
	"github.com/goddard-mq/goddard/internal/admin/topicadmin"
	"github.com/goddard-mq/goddard/internal/console/api"
	"github.com/goddard-mq/goddard/internal/console/apierror"
	"github.com/goddard-mq/goddard/internal/console/naming"
	"github.com/goddard-mq/goddard/internal/wire/attr"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

type topicChange struct {
	api.TopicName
	Queues     int32  `json:"queues" doc:"new number of queues at each broker, which must not be smaller than the current number; default: unchanged"`
	Permission int32  `json:"permission" doc:"new access to the topic: 2 is write only, 4 is read only, and 6 is read and write; default: unchanged"`
	Retention  string `json:"retention" doc:"new retention time in whole hours, such as 36h or 7d, or the word default to remove the topic's own time; default: unchanged"`
	dedupChange
	api.Forcing
}

// change checks the parameters, and returns their change.
func (in *topicChange) change() (*change.EditTopic, error) {
	if _, known := Accesses[in.Permission]; !known {
		return nil, apierror.Invalid("permission=%d: want 2, 4 or 6", in.Permission)
	}
	return &change.EditTopic{Topic: in.Topic, Edit: in.edit, Queues: in.Queues}, clusteradmin.CheckQueueCount(in.Queues)
}

// edit implements change.EditTopic.Edit.
func (in *topicChange) edit(cfg *protocol.TopicConfig) (*protocol.TopicConfig, error) {
	if in.Queues != 0 && in.Queues < cfg.WriteQueueNums {
		return nil, apierror.Invalid("topic %s has %d queues at a broker: to remove queues without losing messages, use 'goddard topic shrink'",
			in.Topic, cfg.WriteQueueNums)
	}
	old, oldPerm := cfg.Attributes, cfg.Perm
	cfg.Attributes = map[string]string{}
	cfg.Perm = oldPerm&^6 | cmp.Or(in.Permission, oldPerm&6)
	window, err := in.of(old)
	if err != nil {
		return nil, err
	}
	newWindow := window != protocol.DedupOf(old)
	if newWindow && !protocol.CanDedup(in.Topic) {
		return nil, apierror.Invalid("topic %s cannot have a deduplication window", in.Topic)
	}
	if newWindow {
		cfg.Attributes = dedupAttributes(window)
	}
	newRetention, err := setRetention(cfg.Attributes, old, in.Retention)
	if err != nil || (cfg.Perm == oldPerm && !newWindow && !newRetention) {
		return nil, err
	}
	return cfg, nil
}

type topicPlan struct {
	api.Warned
	Plan *api.Plan `json:"plan" doc:"what the change would do"`
}

// PlanTopic returns the plan of ChangeTopic with the same parameters.
func PlanTopic(ctx context.Context, c *api.Call, in *topicChange) (*topicPlan, error) {
	edit, err := in.change()
	if err != nil {
		return nil, err
	}
	plan, err := c.Preview(ctx, edit)
	if err != nil {
		return nil, err
	}
	return &topicPlan{c.Warn(plan.Warnings), c.Translate(plan)}, nil
}

// ChangeTopic changes the settings that are given and differ. Queues are added in steps, so that no group misses a message.
func ChangeTopic(ctx context.Context, c *api.Call, in *topicChange) (*api.DoneWarned, error) {
	edit, err := in.change()
	if err != nil {
		return nil, err
	}
	plan, err := c.Approve(ctx, edit, in.Answer())
	if err != nil {
		return nil, err
	}
	changed := in.differences(c, edit)
	if _, err := plan.Apply(ctx); err != nil {
		return nil, err
	}
	if len(changed) == 0 {
		return &api.DoneWarned{Message: c.Say("Nothing to change.")}, nil
	}
	return &api.DoneWarned{Message: c.Say("Changed %s.", strings.Join(changed, ", ")), Warned: c.Warn(plan.Warnings)}, nil
}

// differences names what a planned edit changes, and notes the old values for the audit log.
func (in *topicChange) differences(c *api.Call, edit *change.EditTopic) (changed []string) {
	if edit.Grows() {
		changed = append(changed, c.Say("the number of queues to %d", in.Queues))
	}
	oldValues := map[string]any{}
	for _, broker := range admin.SortedKeys(edit.Before) {
		old := edit.Before[broker]
		values := map[string]any{"queues": old.WriteQueueNums, "permission": old.Perm & 6}
		if in.Retention != "" {
			values["retention"] = cmp.Or(old.Attributes[attr.ReserveTime], topicadmin.DefaultRetention)
		}
		oldValues[broker] = values
		if edit.Updates[broker] == nil {
			continue
		}
		next := topicadmin.WithChanges(edit.Updates[broker], old.Attributes)
		if next.Perm != old.Perm {
			changed = append(changed, c.Say("the access at %s", broker))
		}
		if window := protocol.DedupOf(old.Attributes); window != protocol.DedupOf(next.Attributes) {
			values["dedupSeconds"], values["dedupBy"] = window.Window.Seconds(), window.By()
			changed = append(changed, c.Say("the deduplication window at %s", broker))
		}
		if next.Attributes[attr.ReserveTime] != old.Attributes[attr.ReserveTime] {
			changed = append(changed, c.Say("the retention time at %s", broker))
		}
	}
	if len(changed) > 0 {
		c.Note("oldValues", oldValues)
	}
	return changed
}

type topicRemoval struct {
	api.TopicName
	api.Confirming
}

func DeleteTopic(ctx context.Context, c *api.Call, in *topicRemoval) (*api.DoneWarned, error) {
	if c.Snap.KindOf(in.Topic) == naming.KindSystem {
		return nil, apierror.Invalid("%s is a system topic: brokers need it", in.Topic)
	}
	costs, err := RemoveTopic(ctx, c, in.Topic, in.Confirming)
	if err != nil {
		return nil, err
	}
	text := c.Deleted("Topic %s was deleted.", in.Topic, !protocol.IsRetryTopic(in.Topic) && !protocol.IsDeadLetterTopic(in.Topic))
	servers, _ := c.Admin.NameServers(ctx) // they were just used
	if silent := slices.DeleteFunc(servers, func(addr string) bool { return !c.Admin.Silent(addr) }); len(silent) > 0 {
		text += " " + c.Say("These name servers do not respond, and may list it until they are restarted: %s.", strings.Join(silent, ", "))
	}
	return &api.DoneWarned{Message: text, Location: "/topics", Warned: costs}, nil
}

// RemoveTopic deletes a topic of any kind, and returns what that has cost.
func RemoveTopic(ctx context.Context, c *api.Call, topic string, in api.Confirming) (api.Warned, error) {
	plan, err := c.Approve(ctx, &change.DeleteTopic{Topic: topic}, in)
	if err != nil {
		return api.Warned{}, err
	}
	brokers, err := plan.Apply(ctx)
	if naming.KindOf(topic) == naming.KindDead {
		c.Jobs.Forget(naming.GroupOf(topic), brokers) // new dead letters get the same places
	}
	return c.Translate(plan).Costs(), err
}
