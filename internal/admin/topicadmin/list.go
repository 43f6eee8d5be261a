// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package topicadmin

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Topics returns the sorted names of all topics, including retry, dead-letter and system topics.
func Topics(ctx context.Context, a *admin.Conn) ([]string, error) { return TopicsOf(ctx, a, "") }

// TopicsOf returns the sorted topics of one cluster or, if cluster is "", of all.
func TopicsOf(ctx context.Context, a *admin.Conn, cluster string) ([]string, error) {
	list, err := topicList(ctx, a, cluster, protocol.TopicListHeader{})
	if err != nil {
		return nil, err
	}
	return list.TopicList, nil
}

// OwnTopics returns the topics that applications created, of one cluster or, if cluster is "", of all.
func OwnTopics(ctx context.Context, a *admin.Conn, cluster string) ([]string, error) {
	info, err := a.Clusters(ctx)
	if err != nil {
		return nil, err
	}
	var all []string
	if cluster == "" {
		all, err = Topics(ctx, a)
	} else if _, err = admin.MastersOf(info, admin.Target{Cluster: cluster}); err == nil {
		all, err = TopicsOf(ctx, a, cluster)
	}
	return slices.DeleteFunc(all, func(topic string) bool { return OfSystem(topic, info) }), err
}

// OfSystem reports whether a topic belongs to the system or to a group.
func OfSystem(topic string, info *protocol.ClusterInfo) bool {
	if protocol.IsSystemTopic(topic) || strings.HasPrefix(topic, "RMQ_SYS_") || protocol.IsRetryTopic(topic) || protocol.IsDeadLetterTopic(topic) {
		return true
	}
	if _, ok := info.BrokerAddrTable[topic]; ok {
		return true
	}
	for cluster := range info.ClusterAddrTable {
		if topic == cluster || topic == protocol.ReplyTopic(cluster) {
			return true
		}
	}
	return false
}

// ListReader is TopicsOf for a caller that asks again and again. Name servers send the list only if it has changed. The
// zero value is ready for use. It is not safe for concurrent use.
type ListReader struct{ last protocol.TopicList }

// Read returns the sorted topics of a cluster. The caller must not modify them.
func (r *ListReader) Read(ctx context.Context, a *admin.Conn, cluster string) ([]string, error) {
	list, err := topicList(ctx, a, cluster, protocol.TopicListHeader{Known: new(int64(r.last.Digest))})
	if err != nil {
		return nil, err
	}
	if list.Digest == 0 || list.Digest != r.last.Digest {
		r.last = *list
	}
	return r.last.TopicList, nil
}

// RoutedQueues returns the queues in the routes of some topics of a cluster, by topic. cluster may be "". The result lacks
// the topics that have no route, and may have others. Only RocketMQ's name servers need a
// request for each topic.
func RoutedQueues(ctx context.Context, a *admin.Conn, cluster string, topics []string) (map[string][]protocol.QueueData, error) {
	list, err := topicList(ctx, a, cluster, protocol.TopicListHeader{Layouts: true})
	if err != nil {
		return nil, err
	}
	queues := map[string][]protocol.QueueData{}
	for _, layout := range list.Layouts {
		for _, topic := range layout.Topics {
			queues[topic] = layout.Queues
		}
	}
	for _, topic := range topics {
		if queues[topic] != nil {
			continue
		}
		data, err := a.TopicRoute(ctx, topic)
		if errors.Is(err, admin.ErrNoTopic) { // It was deleted meanwhile.
			continue
		}
		if err != nil {
			return nil, err
		}
		queues[topic] = data.QueueDatas
	}
	return queues, nil
}

// topicList returns the sorted topics that a name server has for one cluster or, if cluster is "", for all.
func topicList(ctx context.Context, a *admin.Conn, cluster string, h protocol.TopicListHeader) (*protocol.TopicList, error) {
	op := "ask for the topics"
	req := &remoting.Command{Code: protocol.GetAllTopicListFromNameServer, Header: header.Of(&h)}
	if cluster != "" {
		op += " of cluster " + cluster
		req.Code = protocol.GetTopicsByCluster
		req.Header = header.Of(&protocol.TopicsByClusterRequest{Cluster: cluster, TopicListHeader: h})
	}
	resp, err := a.AskNameServer(ctx, req)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", op, err)
	}
	list, err := admin.Read[protocol.TopicList](resp, "the topics")
	if err != nil {
		return nil, err
	}
	slices.Sort(list.TopicList)
	list.TopicList = slices.Compact(list.TopicList)
	return list, nil
}
