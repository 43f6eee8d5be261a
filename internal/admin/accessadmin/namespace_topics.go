// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package accessadmin

import (
	"context"
	"slices"
	"strings"

	"github.com/goddard-mq/goddard/internal/access/auth"
	"github.com/goddard-mq/goddard/internal/access/namespace"
	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/topicadmin"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// TopicsIn returns those of a cluster's topics that belong to a namespace. The list of all topics must be sorted.
// If the name of a retry topic also fits a group outside the namespace, TopicsIn asks the brokers for the owners.
// It leaves out such a topic if they do not answer.
func TopicsIn(ctx context.Context, a *admin.Conn, t admin.Target, name string, all []string) []string {
	if name == "" {
		return all
	}
	couldOwn := func(owner protocol.RetryOwner) bool {
		_, exists := slices.BinarySearch(all, owner.Topic)
		return exists && !namespace.Contains(name, owner.Group)
	}
	var own []string
	for _, topic := range all {
		if !namespace.Contains(name, topic) {
			continue
		}
		doubtful := namespace.Ambiguous(topic) && slices.ContainsFunc(auth.PossibleOwners(topic), couldOwn)
		if !doubtful || ownedInside(ctx, a, t, topic) {
			own = append(own, topic)
		}
	}
	return own
}

// ownedInside reports whether a retry topic belongs to the namespace that its name suggests.
func ownedInside(ctx context.Context, a *admin.Conn, t admin.Target, topic string) bool {
	configs, err := topicadmin.TopicConfigs(ctx, a, t, topic)
	var groups []string
	for _, c := range configs {
		groups = append(groups, strings.Fields(c.Attributes[protocol.AttrRetryGroups])...)
	}
	return err == nil && !namespace.OnlyLooksInside(topic, groups)
}
