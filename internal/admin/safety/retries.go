// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package safety

import (
	"context"
	"slices"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/groupadmin"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// RocketMQ's classic push consumers name their own limit of retries with each failed message, and brokers obey that one.
// Its default equals the default of a group, so the rules in this file warn only about other limits.

// SettingRetryLimit returns a warning if a new limit of retries misses members of a group, or could miss future ones.
func SettingRetryLimit(ctx context.Context, a *admin.Conn, t admin.Target, cfg *protocol.SubscriptionGroupConfig) Warnings {
	if cfg.RetryMaxTimes == protocol.DefaultRetryMaxTimes {
		return nil
	}
	members, _ := groupadmin.ReadMembers(ctx, a, t, cfg.GroupName) // The user may lack the right.
	if members == nil || len(members.Clients) == 0 {
		return SettingRetryLimits(cfg)
	}
	return IgnoredRetryLimit(cfg, members)
}

// ShowingRetryLimit is IgnoredRetryLimit for a caller that does not know the members.
func ShowingRetryLimit(ctx context.Context, a *admin.Conn, t admin.Target, cfg *protocol.SubscriptionGroupConfig) Warnings {
	if cfg.RetryMaxTimes == protocol.DefaultRetryMaxTimes {
		return nil
	}
	members, _ := groupadmin.ReadMembers(ctx, a, t, cfg.GroupName) // The user may lack the right.
	return IgnoredRetryLimit(cfg, members)
}

// SettingRetryLimits is SettingRetryLimit for any number of groups. It returns one warning, and asks for no members.
func SettingRetryLimits(groups ...*protocol.SubscriptionGroupConfig) Warnings {
	isSet := func(cfg *protocol.SubscriptionGroupConfig) bool {
		return cfg != nil && cfg.RetryMaxTimes != protocol.DefaultRetryMaxTimes
	}
	if !slices.ContainsFunc(groups, isSet) {
		return nil
	}
	text := protocol.Say(
		"a group's limit of retries does not apply to the classic push consumers of Java and rocketmq-client-go: their own maxReconsumeTimes decides")
	return Warnings{{Retries, text}}
}

// IgnoredRetryLimit returns a warning if connected members do not obey a group's limit of retries. members may be nil.
func IgnoredRetryLimit(cfg *protocol.SubscriptionGroupConfig, members *groupadmin.Members) Warnings {
	if cfg.RetryMaxTimes == protocol.DefaultRetryMaxTimes || members == nil || members.Type != protocol.ConsumePassively {
		return nil
	}
	if members.Model == protocol.Broadcasting { // Such members retry nothing.
		return nil
	}
	ids := slices.DeleteFunc(admin.SortedKeys(members.Clients), func(id string) bool { return isOwnClient(members.Clients[id]) })
	if len(ids) == 0 {
		return nil
	}
	text := protocol.Say("the limit of retries of group %s does not apply to %s: a classic push consumer's own maxReconsumeTimes decides",
		cfg.GroupName, admin.FirstOf(ids))
	return Warnings{{Retries, text}}
}

// isOwnClient reports whether a member uses Goddard's package client. rocketmq-client-go reports a version of RocketMQ 4.
func isOwnClient(c protocol.Connection) bool {
	return c.Language == remoting.LanguageGo.String() && c.Version >= protocol.V5_5_0
}
