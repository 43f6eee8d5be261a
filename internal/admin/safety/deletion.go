// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package safety

import (
	"context"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/groupadmin"
)

// TopicDeletion returns a warning if a topic has unread messages.
func TopicDeletion(ctx context.Context, a *admin.Conn, t admin.Target, topic string) (Warnings, error) {
	unread, err := groupadmin.Unread(ctx, a, t, topic)
	total := int64(0)
	for _, n := range unread {
		total += n
	}
	if total == 0 {
		return nil, err
	}
	return Warnings{{Unread, say("topic %s has %s", topic, unreadMessages(total))}}, nil
}

// GroupDeletion returns a warning if a group has members or unread messages.
func GroupDeletion(ctx context.Context, a *admin.Conn, t admin.Target, group string) (Warnings, error) {
	members, behind, err := GroupUse(ctx, a, t, group)
	if members == 0 && behind == 0 {
		return nil, err
	}
	warnings := Warnings{{InUse, say("group %s has %s connected and %s to consume", group,
		counted(members, say("1 member"), say("%d members", members)), counted(behind, say("1 message"), say("%d messages", behind)))}}
	if configs, err := groupadmin.Group(ctx, a, t, group); err == nil && configs.LaneOf() != "" {
		warnings = append(warnings, Warning{InUse,
			say("the unfinished messages of lane %s go to its base group %s", group, configs.LaneOf())})
	}
	return warnings, nil
}

// GroupUse returns the number of members of a group and of messages that it has to consume.
func GroupUse(ctx context.Context, a *admin.Conn, t admin.Target, group string) (members, behind int64, err error) {
	clients, err := groupadmin.ReadMembers(ctx, a, t, group)
	if err != nil {
		return 0, 0, err
	}
	progress, err := groupadmin.SummedProgress(ctx, a, t, group, 1)
	if err != nil {
		return 0, 0, err
	}
	for _, p := range progress {
		behind += p.Lag()
	}
	return int64(len(clients.Clients)), behind, nil
}
