// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package client

import (
	"cmp"
	"context"
	"maps"
	"math"
	"strings"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/groupadmin"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// GroupInfo describes the settings of a consumer group.
type GroupInfo struct {
	// MaxRetries is the number of retries before a failed message becomes a dead letter.
	MaxRetries int
	// Orderly reports whether the group's gRPC clients receive the messages in order. Consumers of this package request
	// ordered delivery themselves, with the option [Orderly] or [FIFO].
	Orderly bool
	// Disabled reports whether the brokers refuse to deliver messages to the group.
	Disabled bool
	// Attributes holds the optional settings of the consumer group, by name. It lists only those that are set.
	Attributes Attributes
}

// GroupSettings holds new values for the fields of [GroupInfo]. If a field is nil, a new group gets the default, and an
// existing group keeps its value.
type GroupSettings struct {
	MaxRetries *int
	Orderly    *bool
	Disabled   *bool
	Attributes Attributes
}

// renameAttributes returns a copy of a group's attributes, with rename applied to each value that names a topic or
// group. Callers use it to add or remove the client's namespace.
func renameAttributes(attributes Attributes, rename func(string) string) Attributes {
	renamed := maps.Clone(attributes)
	for _, key := range []string{"lite.bind.topic", protocol.AttrLaneOf} {
		if name := renamed[key]; name != "" {
			renamed[key] = rename(name)
		}
	}
	return renamed
}

// groupRequest returns the request that changes a consumer group's settings: a copy of the current settings, with the
// changes from s applied.
func (a *Admin) groupRequest(
	current *protocol.SubscriptionGroupConfig, s GroupSettings,
) (*protocol.SubscriptionGroupConfig, error) {
	cfg := current.Clone()
	if s.MaxRetries != nil {
		if err := between("MaxRetries", *s.MaxRetries, 0, math.MaxInt32); err != nil {
			return nil, err
		}
		cfg.RetryMaxTimes = int32(*s.MaxRetries)
	}
	if s.Orderly != nil {
		cfg.ConsumeMessageOrderly = *s.Orderly
	}
	if s.Disabled != nil {
		cfg.ConsumeEnable = !*s.Disabled
	}
	cfg.Attributes = renameAttributes(s.Attributes, a.cfg.cluster.fullName).changes(current.Attributes)
	return cfg, nil
}

// CreateGroup creates a consumer group on all brokers. If the group already exists, the error wraps [ErrExists].
// A group with the attribute "lite.bind.topic" is orderly by default.
//
// A consumer lane is a group that takes over some messages of another group, for example for a canary release. To
// create one, set the attribute "lane.of" to the name of an existing group, the base group. Select the lane's messages
// with "lane.filter" (an SQL92 expression) or "lane.percent" (a percentage). By default, the lane gets the base group's
// settings for retries and for ordered consumption.
func (a *Admin) CreateGroup(ctx context.Context, group string, settings GroupSettings) (err error) {
	op := "create group " + group
	group = a.cfg.cluster.fullName(group)
	defaults := protocol.NewSubscriptionGroupConfig(group)
	defaults.ConsumeMessageOrderly = settings.Attributes["lite.bind.topic"] != ""
	if base := settings.Attributes[protocol.AttrLaneOf]; base != "" {
		if defaults, err = groupadmin.NewLane(ctx, a.a, a.oneCluster(), group, a.cfg.cluster.fullName(base)); err != nil {
			return a.failure(op, err)
		}
	}
	cfg, err := a.groupRequest(defaults, settings)
	if err != nil {
		return invalid(op, err)
	}
	for change, inherited := range defaults.Attributes {
		cfg.Attributes[change] = cmp.Or(cfg.Attributes[change], inherited)
	}
	_, err = groupadmin.CreateGroup(ctx, a.a, a.oneCluster(), cfg)
	return a.creationFailure(op, err)
}

// UpdateGroup changes a consumer group at all brokers that have the group. If the group does not exist, the error has
// the code [CodeGroupNotExist].
func (a *Admin) UpdateGroup(ctx context.Context, group string, settings GroupSettings) error {
	op := "update group " + group
	configs, err := groupadmin.Group(ctx, a.a, a.oneCluster(), a.cfg.cluster.fullName(group))
	if err != nil {
		return a.failure(op, err)
	}
	for broker, old := range configs {
		if configs[broker], err = a.groupRequest(old, settings); err != nil {
			return invalid(op, err)
		}
	}
	_, err = groupadmin.UpdateGroup(ctx, a.a, a.oneCluster(), configs)
	return a.failure(op, err)
}

// DeleteGroup deletes a consumer group with its offsets and its retry topic. Its dead letters remain. If the group does
// not exist, the error has the code [CodeGroupNotExist].
func (a *Admin) DeleteGroup(ctx context.Context, group string) error {
	_, err := groupadmin.DeleteGroup(ctx, a.a, a.oneCluster(), a.cfg.cluster.fullName(group), true)
	return a.failure("delete group "+group, err)
}

// Group returns the settings of a consumer group. If the settings differ between brokers, it returns those of the
// broker whose name sorts first. If the group does not exist, the error has the code [CodeGroupNotExist].
func (a *Admin) Group(ctx context.Context, group string) (GroupInfo, error) {
	configs, err := groupadmin.Group(ctx, a.a, a.oneCluster(), a.cfg.cluster.fullName(group))
	if err != nil {
		return GroupInfo{}, a.failure("settings of group "+group, err)
	}
	cfg := configs[admin.SortedKeys(configs)[0]]
	return GroupInfo{
		MaxRetries: int(cfg.RetryMaxTimes),
		Orderly:    cfg.ConsumeMessageOrderly,
		Disabled:   !cfg.ConsumeEnable,
		Attributes: renameAttributes(cfg.Attributes, a.cfg.cluster.shortName),
	}, nil
}

// Groups returns the names of all consumer groups except those of the system, in sorted order. With the option
// [Namespace], it returns only the groups of that namespace. If some brokers fail, it returns the groups of the other
// brokers together with an error.
func (a *Admin) Groups(ctx context.Context) ([]string, error) {
	all, err := groupadmin.Groups(ctx, a.a, a.lookupClusters())
	var groups []string
	for _, group := range admin.SortedKeys(all) {
		ofSystem := protocol.IsPredefinedGroup(group) || strings.HasPrefix(group, protocol.SystemGroupPrefix)
		inNamespace := a.cfg.cluster.namespace == "" || protocol.NamespaceOf(group) == a.cfg.cluster.namespace
		if inNamespace && !ofSystem {
			groups = append(groups, a.cfg.cluster.shortName(group))
		}
	}
	return groups, a.failure("list groups", err)
}
