// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package topicadmin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/goddard-mq/goddard/internal/admin"
)

// EveryMaster is like admin.Conn.MastersOfTopic, for a change that must reach all queues of a topic. It also considers
// the broker groups that the route lacks, and fails if one of them may have the topic but has no master.
func EveryMaster(ctx context.Context, a *admin.Conn, t admin.Target, topic string) ([]admin.Broker, error) {
	brokers, err := a.MastersOfTopic(ctx, t, topic)
	if err != nil || !t.IsWhole() {
		return brokers, err
	}
	t.All = true
	masters, err := a.Masters(ctx, t.Around(topic))
	if err != nil {
		return nil, err
	}
	if absent := a.MayHaveTopic(ctx, a.AbsentBeside(t, brokers), topic); len(absent) > 0 {
		return nil, fmt.Errorf("nothing was changed, because topic %s may have queues that are not available: %w",
			topic, &admin.AbsentError{Groups: absent})
	}
	for _, b := range masters {
		if slices.ContainsFunc(brokers, func(routed admin.Broker) bool { return routed.Name == b.Name }) {
			continue
		}
		_, err := TopicConfigAt(ctx, a, b.Addr, topic)
		if err == nil { // The master has not registered the topic yet.
			brokers = append(brokers, b)
			continue
		}
		unanswered := admin.NeedsOtherMaster(err) && !errors.Is(err, admin.ErrNoTopic)
		if unanswered && len(a.MayHaveTopic(ctx, []string{b.Name}, topic)) > 0 {
			return nil, fmt.Errorf("nothing was changed, because %s may have queues of topic %s: %w", b, topic, err)
		}
	}
	slices.SortFunc(brokers, func(a, b admin.Broker) int { return cmp.Compare(a.Name, b.Name) })
	return brokers, nil
}
