// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package brokermetrics

import (
	"cmp"
	"log/slog"
	"slices"

	"github.com/goddard-mq/goddard/internal/observe/faultlog"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// seriesLimit limits the number of topics, or pairs of topic and consumer group, for which a metric has series. Without
// the limit, a scrape with 50,000 topics would return 60 MiB, and need ten times as much memory.
type seriesLimit struct {
	max      func() int // returns the setting metricsOtelCardinalityLimit
	log      *slog.Logger
	exceeded faultlog.Fault
}

// maxDetailed limits the topics that get a histogram of message sizes, and the holds that get series. Only the largest ones
// matter, and those of thousands of others would be most of a scrape.
const maxDetailed = 500

// atMost returns as many elements of all as l allows. If there are too many, it sorts them by topicRank and name, and
// keeps the first. So each scrape selects the same series. name returns the topic and the group of an element.
func atMost[E any](l *seriesLimit, all []E, name func(E) [2]string) []E {
	return atMostRanked(l, all, name, func(E) int { return 0 })
}

// atMostRanked is atMost with a rank that takes precedence over the names. Elements with a lower rank are kept first.
func atMostRanked[E any](l *seriesLimit, all []E, name func(E) [2]string, rank func(E) int) []E {
	limit := l.max()
	if len(all) <= limit {
		return all
	}
	l.exceeded.Failed(l.log, slog.LevelWarn,
		"metrics do not contain all topics and groups: there are more than metricsOtelCardinalityLimit", "limit", limit,
		"count", len(all))
	slices.SortFunc(all, func(a, b E) int {
		if order := cmp.Compare(rank(a), rank(b)); order != 0 {
			return order
		}
		x, y := name(a), name(b)
		return cmp.Or(cmp.Compare(topicRank(x[0]), topicRank(y[0])), cmp.Compare(x[0], y[0]), cmp.Compare(x[1], y[1]))
	})
	return all[:limit]
}

// topicRank returns the priority of a topic in metrics. The series of topics with a lower rank are kept first.
func topicRank(topic string) int {
	switch {
	case protocol.IsDeadLetterTopic(topic):
		return 1
	case protocol.IsRetryTopic(topic):
		return 2
	case protocol.IsSystemTopic(topic):
		return 3
	case protocol.IsLMQ(topic): // last, because there can be millions of LMQ topics
		return 4
	}
	return 0
}
