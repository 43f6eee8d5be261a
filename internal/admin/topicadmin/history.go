// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package topicadmin

import (
	"cmp"
	"context"
	"time"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/parallel"
	"github.com/goddard-mq/goddard/internal/wire/attr"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// queueRequests is the number of queues about which a query asks at the same time.
const queueRequests = 16

// CountHistory returns how many messages in some spans are within the attr.History of their topic. configs has its
// settings by broker group. After an error, the count may be too high.
func CountHistory(ctx context.Context, a *admin.Conn, spans []QueueSpan, configs map[string]*protocol.TopicConfig) (total int64, err error) {
	counts, errs := make([]int64, len(spans)), make([]error, len(spans))
	parallel.Each(queueRequests, spans, func(i int, s QueueSpan) {
		if cfg := configs[s.Broker.Name]; cfg != nil {
			counts[i], errs[i] = countYounger(ctx, a, &s, attr.History(cfg.Attributes))
		}
	})
	for _, n := range counts {
		total += n
	}
	return total, cmp.Or(errs...)
}

func countYounger(ctx context.Context, a *admin.Conn, s *QueueSpan, age time.Duration) (int64, error) {
	switch {
	case age == 0 || s.Count() == 0:
		return 0, nil
	case age == attr.Forever:
		return s.Count(), nil
	}
	since := time.Now().Add(-age)
	if s.Newest.UnixMilli() > 0 && s.Newest.Before(since) {
		return 0, nil
	}
	first, err := OffsetAt(ctx, a, s, since)
	return max(s.End-max(first, s.First), 0), err
}
