// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package groupadmin

import (
	"context"
	"errors"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/topicadmin"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// CreateGroup is CreateTopic for a consumer group.
func CreateGroup(ctx context.Context, a *admin.Conn, t admin.Target, cfg *protocol.SubscriptionGroupConfig) ([]admin.Broker, error) {
	if err := protocol.CheckGroup(cfg.GroupName); err != nil {
		return nil, err
	}
	there, err := Group(ctx, a, t, cfg.GroupName)
	if err != nil && !errors.Is(err, ErrNoGroup) {
		return nil, err
	}
	if base := cfg.Attributes["+"+protocol.AttrLaneOf]; base != "" && len(there) > 0 && there.LaneOf() == "" {
		a.Notice("%s is an ordinary group, so it gets all messages, also those that %s handles. Its members may have "+
			"started too early: make it a lane with 'goddard group update' and the same flags", cfg.GroupName, base)
	}
	same := true
	for _, old := range there {
		same = same && old.RetryMaxTimes == cfg.RetryMaxTimes && old.RetryQueueNums == cfg.RetryQueueNums && old.ConsumeEnable == cfg.ConsumeEnable &&
			old.ConsumeBroadcastEnable == cfg.ConsumeBroadcastEnable && old.ConsumeMessageOrderly == cfg.ConsumeMessageOrderly
		same = same && sameLane(old, cfg)
	}
	masters, err := a.Masters(ctx, t)
	if err != nil {
		return nil, err
	}
	existing := &topicadmin.ExistsError{What: "group", Name: cfg.GroupName, At: admin.SortedKeys(there)}
	missing, err := topicadmin.WhereToCreate(masters, existing, func() (bool, error) { return same, nil })
	if err != nil {
		return nil, err
	}
	if base := cfg.Attributes["+"+protocol.AttrLaneOf]; base != "" && cfg.ConsumeMessageOrderly && len(there) == 0 {
		if err := checkOrderlyBase(ctx, a, t, base); err != nil {
			return nil, err
		}
	}
	return setGroupAtAll(ctx, a, missing, t.IsWhole() && len(there) == 0, cfg)
}

// UpdateGroup is UpdateTopic for a consumer group.
func UpdateGroup(ctx context.Context, a *admin.Conn, t admin.Target, configs GroupConfigs) ([]admin.Broker, error) {
	includesAbsent := false
	set := func(masters []admin.Broker, all bool, cfg *protocol.SubscriptionGroupConfig) ([]admin.Broker, error) {
		includesAbsent = all
		if protocol.IsLMQ(cfg.GroupName) { // with enableLmq, brokers neither list such a group nor store its settings
			if listed, err := Groups(ctx, a, t); err == nil && listed[cfg.GroupName] == nil {
				return nil, admin.Invalid("%s is a group of light message queues, which always has the default settings", cfg.GroupName)
			}
		}
		return setGroupAtAll(ctx, a, masters, all, cfg)
	}
	done, err := topicadmin.UpdateAll(ctx, a, t, configs, set)
	if err == nil && !includesAbsent {
		err = admin.Missed(a.AbsentBeside(t, done))
	}
	return done, err
}
