// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package clusteradmin

import (
	"context"
	"slices"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/topicadmin"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// unfinishedExpansions returns the masters at which Expand has created a topic, but failed before it allowed writes.
// There the topic is read-only and never had a message, while it is writable elsewhere. configs has the settings of the
// topic by broker group.
func unfinishedExpansions(
	ctx context.Context, a *admin.Conn, masters []admin.Broker, configs map[string]*protocol.TopicConfig,
) (names []string, err error) {
	var firstStepPerms []int32
	for _, c := range configs {
		if protocol.CanWrite(c.Perm) {
			firstStepPerms = append(firstStepPerms, c.Perm&^protocol.PermWrite)
		}
	}
	for _, b := range masters {
		c := configs[b.Name]
		if c == nil || !slices.Contains(firstStepPerms, c.Perm) {
			continue
		}
		queues, err := topicadmin.TopicStats(ctx, a, admin.Target{Broker: b.Name}, c.TopicName)
		if err != nil {
			return nil, err
		}
		used := false
		for _, q := range queues {
			used = used || q.MaxOffset > 0
		}
		if !used {
			names = append(names, b.Name)
		}
	}
	return names, nil
}
