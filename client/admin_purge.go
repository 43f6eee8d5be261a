// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package client

import (
	"context"
	"time"

	"github.com/goddard-mq/goddard/internal/admin/topicadmin"
)

// PurgeTopic removes all messages of a topic, and returns their number. It also removes the copies of these messages
// that wait in the retry topics of POP consumers, such as [SimpleConsumer]. It does not remove:
//   - The topic and its consumer groups.
//   - Retries for pull consumers, such as [Consumer].
//   - Dead letters, timed messages that are not due, and open transactions.
//
// Queue offsets do not start again at 0. Compacted topics, lite topics and system topics cannot be purged.
//
// If PurgeTopic returns an error, it may still have purged the topic in some broker groups. If the topic does not
// exist, the error has the code [CodeTopicNotExist]. PurgeTopic needs Goddard's brokers.
func (a *Admin) PurgeTopic(ctx context.Context, topic string) (removed int64, err error) {
	return a.purge(ctx, topic, nil)
}

// PurgeTopicBefore is like [Admin.PurgeTopic], but removes only the messages that were stored before a time. The time
// must not be in the future.
func (a *Admin) PurgeTopicBefore(ctx context.Context, topic string, before time.Time) (removed int64, err error) {
	return a.purge(ctx, topic, &before)
}

func (a *Admin) purge(ctx context.Context, topic string, before *time.Time) (int64, error) {
	name := a.cfg.cluster.fullName(topic)
	parts, err := topicadmin.PlanPurge(ctx, a.a, a.oneCluster(), name, before)
	if err == nil {
		parts, err = topicadmin.Purge(ctx, a.a, name, parts)
	}
	removed, _ := parts.Count()
	return removed, a.failure("purge topic "+topic, err)
}
