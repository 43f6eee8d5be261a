// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package kafka

import (
	"context"
	"math"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/goddard-mq/goddard/internal/access/auth"
	"github.com/goddard-mq/goddard/internal/admin/topicadmin"
	"github.com/goddard-mq/goddard/internal/kafka/backend"
	"github.com/goddard-mq/goddard/internal/kafka/topics"
	"github.com/goddard-mq/goddard/internal/parallel"
)

// seesTopic holds the actions of which a client needs one to see the partitions of a topic.
const seesTopic = auth.Pub | auth.Sub | auth.Get

// maxNamedTopics limits the topics that a Metadata request names, because each costs requests to the brokers.
const maxNamedTopics = 10_000

// metadata describes the endpoints, and the topics that the request names, or all.
//
// If the whole request fails, the connection is closed, so that the client asks another server. Named topics first get a
// retriable error, because franz-go gives up its records if a new connection ends without a response. A request for all
// topics gets no response, because an empty list would mean that they are deleted.
func (c *conn) metadata(ctx context.Context, call *backend.Call, req *kmsg.MetadataRequest, resp *kmsg.MetadataResponse) {
	ctx, cancel := context.WithTimeout(ctx, 3*backend.Timeout)
	defer cancel()
	var names []string
	for _, t := range req.Topics {
		if t.Topic != nil {
			names = append(names, *t.Topic)
		}
	}
	if len(names) > maxNamedTopics {
		c.silent, c.fault = true, refusef("%s: the request names %d topics, and at most %d are allowed", call.Request, len(names), maxNamedTopics)
		return
	}
	settings := c.server.cfg.Broker()
	all := req.Topics == nil || req.Version == 0 && len(req.Topics) == 0
	nodes, err := call.Cluster.Nodes(ctx)
	switch {
	case !settings.Upgraded:
		err = errUpgrade
	case err == nil && all:
		names, err = visibleTopics(ctx, call)
	}
	resp.ControllerID = call.Cluster.Self.ID
	if settings.Cluster != "" {
		resp.ClusterID = &settings.Cluster
	}
	for _, n := range nodes.All {
		resp.Brokers = append(resp.Brokers, kmsg.MetadataResponseBroker{NodeID: n.ID, Host: n.Host, Port: n.Port})
	}
	resp.Topics = make([]kmsg.MetadataResponseTopic, len(names))
	if err != nil {
		c.silent, c.fault = all, refusef("%s: %w", call.Request, err)
		for i := range names {
			resp.Topics[i] = kmsg.MetadataResponseTopic{Topic: &names[i], AuthorizedOperations: math.MinInt32}
			resp.Topics[i].ErrorCode = kerr.LeaderNotAvailable.Code
		}
		return
	}
	d := describer{call: call, nodes: nodes, lists: all, maxAge: backend.JustNow}
	d.creates = !all && settings.AutoCreate && (req.AllowAutoTopicCreation || req.Version < 4)
	if all {
		d.maxAge = backend.Recent
	}
	parallel.Each(backend.Parallel, names, func(i int, name string) { resp.Topics[i] = d.describe(ctx, name) })
	if all { // Kafka lists only topics that it serves, so clients take an error in the list for their own.
		resp.Topics = slices.DeleteFunc(resp.Topics, func(t kmsg.MetadataResponseTopic) bool {
			return t.ErrorCode == kerr.InvalidTopicException.Code || t.ErrorCode == kerr.UnknownTopicOrPartition.Code
		})
	}
}

// visibleTopics returns the topics that the client may see, by the names that it uses.
func visibleTopics(ctx context.Context, call *backend.Call) (names []string, err error) {
	all, err := topicadmin.OwnTopics(ctx, call.Cluster.Admin, "")
	for _, stored := range all {
		if name, ok := call.Shown(seesTopic, auth.Topic, stored); ok {
			names = append(names, name)
		}
	}
	return names, err
}

// describer describes the topics of one Metadata request.
type describer struct {
	call    *backend.Call
	nodes   *backend.Nodes
	maxAge  time.Duration
	lists   bool // is true if the request asks for all topics
	creates bool // is true if a missing topic is created
}

func (d *describer) describe(ctx context.Context, name string) kmsg.MetadataResponseTopic {
	described := kmsg.MetadataResponseTopic{Topic: &name, AuthorizedOperations: math.MinInt32}
	t, err := d.find(ctx, name)
	if err != nil {
		described.ErrorCode = backend.CodeOf(err, kerr.LeaderNotAvailable).Code
		if !d.lists || described.ErrorCode != kerr.InvalidTopicException.Code { // What a list leaves out is not logged.
			described.ErrorCode = d.call.Code(err, kerr.LeaderNotAvailable)
		}
		return described
	}
	described.Partitions = make([]kmsg.MetadataResponseTopicPartition, len(t.Queues))
	for i, q := range t.Queues {
		p := kmsg.MetadataResponseTopicPartition{Partition: int32(i), Leader: -1, LeaderEpoch: -1, ErrorCode: kerr.LeaderNotAvailable.Code}
		if leader, ok := d.nodes.Leader(q.Broker); ok {
			p.Leader, p.ErrorCode = leader.ID, 0
			p.Replicas = []int32{leader.ID}
			p.ISR = p.Replicas
		}
		described.Partitions[i] = p
	}
	return described
}

func (d *describer) find(ctx context.Context, name string) (*backend.Topic, error) {
	stored, err := d.call.Topic(name, seesTopic)
	if err != nil {
		return nil, err
	}
	t, err := d.call.Cluster.Topic(ctx, stored, d.maxAge)
	if err == nil || !d.creates || backend.CodeOf(err, kerr.LeaderNotAvailable) != kerr.UnknownTopicOrPartition {
		return t, err
	}
	if _, may := d.call.Shown(auth.Pub|auth.Create, auth.Topic, stored); !may {
		return nil, err
	}
	if err := topics.AutoCreate(ctx, d.call, stored); err != nil {
		return nil, err
	}
	return d.call.Cluster.Topic(ctx, stored, backend.JustNow)
}
