// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package namespacelimit

import (
	"errors"
	"log/slog"
	"path/filepath"
	"strings"
	"testing"

	"github.com/goddard-mq/goddard/internal/broker/table/topic"
	"github.com/goddard-mq/goddard/internal/cluster/metadata"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

func placed(name string, queues int32, attribute string) Placed {
	c := protocol.NewTopicConfig(name)
	c.ReadQueueNums, c.WriteQueueNums = queues, 1
	key, value, _ := strings.Cut(attribute, "=")
	c.Attributes = map[string]string{key: value}
	return Placed{"a", c}
}

func TestOnlyGrowthAboveALimitIsRefused(t *testing.T) {
	t.Parallel()
	limits := protocol.NamespaceAmounts{Topics: 2, Queues: 4, RetentionHours: 24}
	for i, c := range []struct {
		planned []Placed
		want    string
	}{
		{[]Placed{placed("n%old", 5, "reserve.time=48")}, ""},
		{[]Placed{placed("n%old", 7, "")}, "7 queues"},
		{[]Placed{{"b", placed("n%old", 1, "").Config}}, "7 queues"},
		{[]Placed{placed("n%old", 6, "reserve.time=96")}, "kept for 4d"},
		{[]Placed{placed("n%old", 6, "tiered.local.time=1")}, "for ever"},
		{[]Placed{placed("n%new", 2, "reserve.time=24"), placed("n%old", 2, "")}, ""},
		{[]Placed{placed("n%x", 1, ""), placed("n%y", 1, "")}, "3 topics"},
		{[]Placed{placed("%DLQ%n%g", 4, ""), placed("%RETRY%n%g", 4, "")}, ""},
		{[]Placed{placed("%DLQ%n%g", 5, "")}, "5 queues"},
		{[]Placed{placed("%DLQ%n%g", 1, "reserve.time=25")}, "kept for 25h"},
	} {
		u := usage{}
		u.add(placed("n%old", 6, "reserve.time=72"))
		if _, got := u.apply(c.planned, limits); !strings.Contains(got, c.want) || (got == "") != (c.want == "") {
			t.Errorf("case %d: got %q, want %q", i, got, c.want)
		}
	}
}

func TestConcurrentDecisionsConflict(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "topics.json")
	topics, err := topic.Open(topic.Options{Path: path, Logger: slog.New(slog.DiscardHandler), Cluster: "C", Broker: "a"})
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = topics.Close() }()
	for _, name := range []string{"n", protocol.DefaultLimits} {
		l := &Limiter{Store: metadata.InMemory(), Topics: topics, Cluster: "C", Group: "a"}
		if err := l.Change(t.Context(), &protocol.LimitNamespaceHeader{Namespace: name, Topics: new(int64(1))}); err != nil {
			t.Fatal(err)
		}
		admit := func(topic string) []metadata.Op {
			settings := metadata.TopicSettings(protocol.NewTopicConfig(topic))
			ops := []metadata.Op{metadata.Put(metadata.Topics, topic, metadata.Topic{Settings: settings})}
			more, err := l.Admit(ops)
			if err != nil {
				t.Fatal(err)
			}
			return append(ops, more...)
		}
		first, second := admit("n%x"), admit("n%y")
		if _, err := l.Store.Change(t.Context(), first...); err != nil {
			t.Fatal(err)
		}
		if _, err := l.Store.Change(t.Context(), second...); !errors.Is(err, metadata.ErrConflict) {
			t.Errorf("limits of %s: the second decision gets %v", name, err)
		}
	}
}
