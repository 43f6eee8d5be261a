// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package topicadmin

// Where a new ordered topic lives. It gets one broker group, because only then can it grow without losing its order.

import (
	"context"
	"maps"
	"slices"
	"strconv"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/routing/route"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// IsOrdered reports whether a topic is marked as ordered or has the type FIFO. Its attributes may be changes.
func IsOrdered(cfg *protocol.TopicConfig) bool {
	return cfg.Order || cfg.Attributes["message.type"] == "FIFO" || cfg.Attributes["+message.type"] == "FIFO"
}

// ScaleDefaultQueues gives a new ordered topic as many queues as it would have on all masters of the target together. It
// is for a topic whose number of queues nobody has chosen.
func ScaleDefaultQueues(ctx context.Context, a *admin.Conn, t admin.Target, cfg *protocol.TopicConfig) error {
	if !IsOrdered(cfg) {
		return nil
	}
	masters, err := a.Masters(ctx, t)
	cfg.WriteQueueNums *= int32(max(len(masters), 1))
	cfg.ReadQueueNums = cfg.WriteQueueNums
	return err
}

// Usage has the number of writable queues of each broker group that can take a new topic.
type Usage map[string]int64

// Add counts a broker group with its settings and the topics of applications, unless producers may not write to it.
func (u Usage) Add(group string, settings map[string]string, topics []*protocol.TopicConfig) {
	if perm, err := strconv.ParseInt(settings["brokerPermission"], 10, 32); err == nil && !protocol.CanWrite(int32(perm)) {
		return
	}
	u[group] = 0
	for _, c := range topics {
		u[group] += int64(c.WriteQueueNums)
	}
}

// Least returns the broker group with the fewest queues. Among equal ones, the name of the topic decides, so that two
// attempts at the same time agree. If no group was counted, it returns one of all.
func (u Usage) Least(topic string, all []string) string {
	if len(u) == 0 {
		return route.Home(all, topic)
	}
	fewest := slices.Min(slices.Collect(maps.Values(u)))
	return route.Home(slices.DeleteFunc(admin.SortedKeys(u), func(group string) bool { return u[group] > fewest }), topic)
}

// readUsage returns the Usage of the masters that answer. A user may lack the right to ask.
func readUsage(ctx context.Context, a *admin.Conn, masters []admin.Broker) Usage {
	u := Usage{}
	info, err := a.Clusters(ctx)
	if err != nil || len(masters) < 2 {
		return u
	}
	type part struct {
		settings map[string]string
		topics   []*protocol.TopicConfig
	}
	parts, _ := admin.Each("ask for the topics", masters, func(b admin.Broker) (*part, error) {
		req := &remoting.Command{Code: protocol.GetAllTopicConfig}
		all, err := admin.Fetch[protocol.TopicConfigWrapper](ctx, a, b.Addr, req, "the topics")
		if err != nil {
			return nil, err
		}
		maps.DeleteFunc(all.TopicConfigTable, func(name string, c *protocol.TopicConfig) bool { return c == nil || OfSystem(name, info) })
		settings, _ := a.SettingsAt(ctx, admin.NodeSettings(admin.Node{Broker: b}))
		return &part{settings, slices.Collect(maps.Values(all.TopicConfigTable))}, nil
	})
	for i, p := range parts {
		if p != nil {
			u.Add(masters[i].Name, p.settings, p.topics)
		}
	}
	return u
}
