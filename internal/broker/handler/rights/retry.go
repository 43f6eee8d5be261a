// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Access control of requests that can name a retry or dead-letter topic.

package rights

import (
	"bytes"

	"github.com/goddard-mq/goddard/internal/access/auth"
	"github.com/goddard-mq/goddard/internal/access/router"
	"github.com/goddard-mq/goddard/internal/broker/table/retry"
	"github.com/goddard-mq/goddard/internal/broker/table/topic"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/multisend"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// needAsMember requires the rights of a request that reaches only the retries of its own group.
func needAsMember(k *auth.Check, actions auth.Actions, req *remoting.Command) {
	group, _ := req.Fields.Get("consumerGroup")
	k.AsMember(group)
	router.NeedFields(k, actions, auth.Topic, req, "topic")
	router.NeedFields(k, actions, auth.Group, req, "consumerGroup")
}

// needPop also requires the right to the topic whose name a popped retry topic ends with. Dead letters name that topic as their origin.
func needPop(k *auth.Check, actions auth.Actions, req *remoting.Command) {
	router.NeedFields(k, actions, auth.Topic, req, "topic")
	router.NeedFields(k, actions, auth.Group, req, "consumerGroup")
	if name, _ := req.Fields.Get("topic"); bytes.HasPrefix(name, []byte(protocol.RetryPrefix)) {
		needAck(k, actions, req)
	}
}

// needOrigin requires a right to the topic that a message for a retry or dead-letter topic names as its origin. Consumers take the message for
// one of that topic, and 'goddard dlq resend --to-topic' stores it there.
func needOrigin(n needs, topics *topic.Table, req *remoting.Command, topicField, propertiesField, batchField string) {
	sentTo, _ := req.Fields.Get(topicField)
	if !bytes.HasPrefix(sentTo, []byte(protocol.RetryPrefix)) && !bytes.HasPrefix(sentTo, []byte(protocol.DeadLetterPrefix)) {
		return
	}
	properties, _ := req.Fields.Get(propertiesField)
	needOriginOf(n, topics, sentTo, properties)
	if batch, _ := req.Fields.Get(batchField); bytes.EqualFold(batch, []byte("true")) && bytes.Contains(req.Body, []byte(message.PropRetryTopic)) {
		n.topic("")
	}
}

// NeedMerged builds the access check for a merged send. Only a series can go to a retry or dead-letter topic.
func NeedMerged(topics *topic.Table) func(*auth.Check, auth.Actions, *remoting.Command) {
	return func(k *auth.Check, actions auth.Actions, req *remoting.Command) {
		router.NeedFields(k, actions, auth.Topic, req, multisend.FieldTopic)
		sentTo, _ := req.Fields.Get(multisend.FieldTopic)
		if !multisend.IsSeries(req.Body) || multisend.MergeableTopic(string(sentTo)) {
			return
		}
		messages, _ := multisend.DecodeMessages(nil, req.Body) // The handler refuses a malformed body.
		for _, m := range messages {
			needOriginOf(needs{k, auth.Pub | auth.Sub}, topics, sentTo, m.Properties)
		}
	}
}

// needOriginOf is needOrigin for the properties of one message.
func needOriginOf(n needs, topics *topic.Table, sentTo, properties []byte) {
	message.EachProperty(properties, func(name, value []byte) bool {
		switch string(name) {
		case message.PropRetryTopic:
			n.topic(retry.ClaimedOrigin(topics, string(sentTo), string(value)))
		case message.PropOriginGroup:
			if origin, mark := protocol.SplitPopRetryTopic(string(value), string(sentTo)); mark != protocol.NotRetried {
				n.topic(origin)
			}
		}
		return true
	})
}
