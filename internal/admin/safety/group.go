// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package safety

import (
	"context"
	"reflect"
	"strings"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/groupadmin"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// GroupsReplaced returns the warnings about replacing all settings of groups. Call it before the change. given reports
// whether the user has chosen a setting, by its name in RocketMQ. It may be nil if all were chosen.
func GroupsReplaced(
	ctx context.Context, a *admin.Conn, t admin.Target, given func(setting string) bool, groups ...*protocol.SubscriptionGroupConfig,
) (warnings Warnings) {
	// The errors are ignored, because the user may lack the right, and the change itself reports brokers that fail.
	existing := map[string]groupadmin.GroupConfigs{}
	if len(groups) == 1 {
		existing[groups[0].GroupName], _ = groupadmin.Group(ctx, a, t, groups[0].GroupName)
	} else {
		existing, _ = groupadmin.Groups(ctx, a, t)
	}
	for _, cfg := range groups {
		warnings = append(warnings, groupReplaced(existing[cfg.GroupName], cfg, given)...)
	}
	return warnings
}

func groupReplaced(existing groupadmin.GroupConfigs, cfg *protocol.SubscriptionGroupConfig, given func(string) bool) (warnings Warnings) {
	losesOrder := false
	reset := map[string]bool{}
	for _, old := range existing {
		losesOrder = losesOrder || (old.ConsumeMessageOrderly && !cfg.ConsumeMessageOrderly)
		for setting, changes := range map[string]bool{
			"consumeEnable":                  old.ConsumeEnable != cfg.ConsumeEnable,
			"consumeBroadcastEnable":         old.ConsumeBroadcastEnable != cfg.ConsumeBroadcastEnable,
			"notifyConsumerIdsChangedEnable": old.NotifyConsumerIDsChangedEnable != cfg.NotifyConsumerIDsChangedEnable,
			"retryQueueNums":                 old.RetryQueueNums != cfg.RetryQueueNums,
			"retryMaxTimes":                  old.RetryMaxTimes != cfg.RetryMaxTimes,
			"groupRetryPolicy":               old.GroupRetryPolicy != nil && !reflect.DeepEqual(old.GroupRetryPolicy, cfg.GroupRetryPolicy),
		} {
			if changes && given != nil && !given(setting) {
				reset[setting] = true
			}
		}
	}
	if losesOrder {
		text := protocol.Say("group %s is no longer orderly, so its POP and gRPC consumers get messages out of order", cfg.GroupName)
		warnings = append(warnings, Warning{Order, text})
	}
	if len(reset) > 0 {
		text := protocol.Say("these settings of group %s were not given, and return to their defaults: %s", cfg.GroupName,
			strings.Join(admin.SortedKeys(reset), ", "))
		warnings = append(warnings, Warning{Defaults, text})
	}
	return warnings
}
