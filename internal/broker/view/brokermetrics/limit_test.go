// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package brokermetrics

import (
	"log/slog"
	"slices"
	"testing"

	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

func TestSeriesLimitPrefersTopicsOfApplications(t *testing.T) {
	t.Parallel()
	want := []string{"Orders", "payments", "%DLQ%g", "%RETRY%g", "RMQ_SYS_TRACE_TOPIC"}
	for n := 1; n < len(want); n++ {
		all := slices.Sorted(slices.Values(want))
		limit := &seriesLimit{max: func() int { return n }, log: slog.New(slog.DiscardHandler)}
		if got := atMost(limit, all, func(topic string) [2]string { return [2]string{topic} }); !slices.Equal(got, want[:n]) {
			t.Errorf("limit %d: %q", n, got)
		}
	}
}

func TestLightQueuesAreTheFirstToLoseTheirSeries(t *testing.T) {
	t.Parallel()
	for _, topic := range []string{"orders", "%DLQ%g", "%RETRY%g"} {
		if topicRank(topic) >= topicRank(protocol.LiteQueue("chats", "room")) {
			t.Errorf("%s does not come before a lite topic", topic)
		}
	}
}
