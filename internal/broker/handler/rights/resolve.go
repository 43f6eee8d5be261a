// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package rights

// This file has the values of router.Route.Resolve. They find out which topic a request really concerns.

import (
	"bytes"
	"cmp"
	"slices"

	"github.com/goddard-mq/goddard/internal/access/namespace"
	"github.com/goddard-mq/goddard/internal/access/router"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// resolverOf returns router.Route.Resolve for a route, or nil if the route needs none.
func (e Enforcer) resolverOf(r *router.Route) func(*remoting.Exchange) error {
	switch {
	case r.Code == protocol.AckMessage, r.Code == protocol.ChangeMessageInvisibleTime:
		return e.completeAck
	case r.Access.AboutNames() && r.Access.Action != router.Pub:
		return e.hideForeignRetries
	}
	return nil
}

// completeAck adds the namespace of the group to the topic of an acknowledgement that lacks it. Java's POP consumer
// with setNamespace pops "test%orders" as "test%billing", but names the topic "orders" when it acknowledges.
func (e Enforcer) completeAck(x *remoting.Exchange) error {
	req := &x.Request
	group, _ := req.Fields.Get("consumerGroup")
	topic, _ := req.Fields.Get("topic")
	prefix := group[:bytes.IndexByte(group, '%')+1]
	if bytes.HasPrefix(topic, prefix) {
		return nil
	}
	var sent protocol.AckHeader
	if header.Decode(req.Fields, &sent) != nil {
		return nil // The handler reports the error.
	}
	subscribed, mark := protocol.SplitPopRetryTopic(sent.ConsumerGroup, sent.Topic)
	full := sent
	full.Topic = mark.Topic(sent.ConsumerGroup, namespace.Full(namespace.OfName(sent.ConsumerGroup), subscribed))
	if full.Topic == sent.Topic || !e.Topics.Exists(full.Topic) {
		return nil
	}
	// A client with full names may really consume the topic outside the namespace.
	if e.Topics.Exists(sent.Topic) && (e.Pop.InFlight(&sent) || !e.Pop.InFlight(&full)) {
		return nil
	}
	req.Fields = slices.Clone(req.Fields)
	for i, f := range req.Fields {
		if string(f.Key) == "topic" {
			req.Fields[i].Value = []byte(full.Topic)
		}
	}
	return nil
}

// hideForeignRetries refuses a request in a namespace for a retry topic that only seems to be in that namespace.
func (e Enforcer) hideForeignRetries(x *remoting.Exchange) error {
	req := &x.Request
	named, _ := req.Fields.Get("topic")
	if pair, isRetry := bytes.CutPrefix(named, []byte(protocol.RetryPrefix)); !isRetry || !slices.Contains(pair, '%') {
		return nil
	}
	topic := string(named)
	group := req.Fields.Text("consumerGroup")
	name := cmp.Or(namespace.Of(x), namespace.OfName(group)) // A gRPC endpoint sends only full names.
	if name != namespace.OfName(topic) || !e.Retries.HoldsForeign(topic) {
		return nil
	}
	// A group of the namespace may share the topic. Its pulls return only its own messages, unlike other reads.
	ownGroup := group == protocol.GroupOfRetryTopic(topic)
	ownPull := ownGroup && (req.Code == protocol.PullMessage || req.Code == protocol.LitePullMessage)
	shared := !namespace.OnlyLooksInside(topic, e.Retries.GroupsOf(topic))
	if shared && (ownPull || !namespace.ReturnsMessages(req.Code)) {
		return nil
	}
	return protocol.Errorf(protocol.TopicNotExist, "topic %s does not exist in the namespace %s", topic, name)
}
