// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package safety

import (
	"context"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/groupadmin"
	"github.com/goddard-mq/goddard/internal/admin/topicadmin"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// TopicPurge returns a warning if a planned purge removes unread messages.
func TopicPurge(ctx context.Context, a *admin.Conn, t admin.Target, topic string, planned topicadmin.Purges) Warnings {
	if removed, _ := planned.Count(); removed == 0 {
		return nil
	}
	unread, err := groupadmin.Unread(ctx, a, t, topic)
	if isFailure(err) {
		return unchecked(err)
	}
	if err != nil {
		return Warnings{{Unread, say("cannot check topic %s for unread messages (%s)", topic, err)}}
	}
	lost := int64(0)
	for _, p := range planned {
		for _, q := range p.Plan.Queues {
			firstUnread := q.End - unread[protocol.MessageQueue{Topic: topic, BrokerName: p.Name, QueueID: q.ID}]
			lost += max(q.KeptFrom-max(firstUnread, q.First), 0)
		}
	}
	if lost == 0 {
		return nil
	}
	return Warnings{{Unread, say("the purge of topic %s includes %s", topic, unreadMessages(lost))}}
}
