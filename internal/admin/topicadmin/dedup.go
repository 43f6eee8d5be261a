// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package topicadmin

import (
	"context"
	"slices"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/routing/route"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// DedupStatus returns the state of the deduplication window of a topic at each broker that has one.
func DedupStatus(ctx context.Context, a *admin.Conn, t admin.Target, topic string) (map[string]*protocol.DedupStatus, error) {
	masters, err := a.MastersOfTopic(ctx, t, topic)
	if err != nil {
		return nil, err
	}
	results, err := admin.Each("ask for the deduplication window of topic "+topic, masters, func(b admin.Broker) (*protocol.TopicStats, error) {
		req := &remoting.Command{Code: protocol.GetTopicStatsInfo, Header: header.Of(&protocol.TopicHeader{Topic: topic})}
		return admin.Fetch[protocol.TopicStats](ctx, a, b.Addr, req, "the queues of topic "+topic)
	})
	windows := map[string]*protocol.DedupStatus{}
	for i, r := range results {
		if r != nil && r.Dedup != nil {
			windows[masters[i].Name] = r.Dedup
		}
	}
	return windows, err
}

// setsWindow reports whether changes of attributes give a topic a deduplication window.
func setsWindow(changes map[string]string) bool {
	window, _ := protocol.ParseDedupWindow(changes["+"+protocol.AttrDedupWindow]) // brokers refuse an invalid one
	return window > 0
}

// checkDedup returns an error for changes of attributes that would give a window to a topic that cannot have one.
func checkDedup(cfg *protocol.TopicConfig) error {
	if setsWindow(cfg.Attributes) && !protocol.CanDedup(cfg.TopicName) {
		return admin.Invalid("topic %s cannot have a deduplication window: retries, dead letters and system topics repeat ids and keys on purpose", cfg.TopicName)
	}
	return nil
}

// HomeQueues returns the writable queues of the group to which producers send a message with an id and keys, if the topic has a window.
// Otherwise, or if that group has no master, it returns all writable queues.
func HomeQueues(rt *route.Route, id, keys string) []protocol.MessageQueue {
	if rt.Dedup {
		home := route.Home(rt.Homes, rt.Identity(id, keys))
		if at := slices.DeleteFunc(slices.Clone(rt.Write), func(q protocol.MessageQueue) bool { return q.BrokerName != home }); len(at) > 0 {
			return at
		}
	}
	return rt.Write
}
