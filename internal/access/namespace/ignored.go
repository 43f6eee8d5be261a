// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package namespace

// A server in the mode Off translates nothing. This file finds the topics that such a request would use, so that the broker
// can keep a second namespace out of them.

import (
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// topicUse says where a request names the topic that it sends to or consumes.
type topicUse struct {
	field   string
	creates bool // the request can auto-create the topic
}

// topicUses has the requests of producers and consumers that bind a topic, except heartbeats. The gRPC endpoint sends
// GET_MAX_OFFSET in place of its clients.
var topicUses = map[int32]topicUse{
	protocol.SendMessage:          {"topic", true},
	protocol.SendMessageV2:        {"b", true},
	protocol.SendBatchMessage:     {"b", true},
	protocol.SendMessages:         {"topic", true},
	protocol.PullMessage:          {field: "topic"},
	protocol.LitePullMessage:      {field: "topic"},
	protocol.PopMessage:           {field: "topic"},
	protocol.PopLiteMessage:       {field: "topic"},
	protocol.PeekMessage:          {field: "topic"},
	protocol.QueryMessage:         {field: "topic"},
	protocol.QueryConsumerOffset:  {field: "topic"},
	protocol.UpdateConsumerOffset: {field: "topic"},
	protocol.GetMaxOffset:         {field: "topic"},
}

// HasIgnored reports whether the server has ever ignored a namespace. e may be nil.
func (e *Edge) HasIgnored() bool { return e != nil && e.hasIgnored.Load() }

// Claim returns an error if a request names an ignored namespace, and uses a topic of another one. It is called after the
// rights are checked, so that only a client that may use a topic can bind it. e may be nil.
func (e *Edge) Claim(req *remoting.Command) error {
	if !e.HasIgnored() || e.Bind == nil {
		return nil
	}
	namespace := req.Fields.Text(Field)
	if namespace == "" || e.Mode() != Off {
		return nil
	}
	if req.Code == protocol.HeartBeat {
		return e.claimSubscriptions(namespace, req.Body)
	}
	if use, ok := topicUses[req.Code]; ok {
		return e.Bind(namespace, req.Fields.Text(use.field), use.creates)
	}
	return nil
}

// claimSubscriptions keeps a consumer out of its group. As a member, it would get queues that it cannot read.
func (e *Edge) claimSubscriptions(namespace string, body []byte) error {
	var hb protocol.HeartbeatData
	_ = javajson.UnmarshalUntrusted(body, &hb) // The handler refuses a malformed body.
	for _, c := range hb.ConsumerDataSet {
		for _, s := range c.SubscriptionDataSet {
			if s == nil {
				continue
			}
			if err := e.Bind(namespace, s.Topic, false); err != nil {
				return err
			}
		}
	}
	return nil
}
