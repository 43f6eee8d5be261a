// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package namespace

// This file has the functions that give full names to the bodies of requests.

import (
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// inRequest returns a function that decodes the JSON body of a request as its handler does, passes it to change, and
// encodes it again.
func inRequest[T any](change func(*translation, *T)) func(*translation, *remoting.Exchange) error {
	return func(t *translation, x *remoting.Exchange) error {
		if len(x.Request.Body) == 0 {
			return nil // the handler reports the missing body
		}
		body := new(T)
		if err := javajson.UnmarshalUntrusted(x.Request.Body, body); err != nil {
			return err
		}
		change(t, body)
		x.Request.Body = javajson.Marshal(body, javajson.Bare)
		return nil
	}
}

// fullHeartbeat translates a heartbeat. A client gets pushes only for the groups in its heartbeats, so this is also
// where its connection learns how to translate them.
func fullHeartbeat(t *translation, x *remoting.Exchange) error {
	pushes := &pushEditor{namespace: t.namespace}
	err := inRequest(func(t *translation, hb *protocol.HeartbeatData) {
		for i := range hb.ProducerDataSet {
			p := &hb.ProducerDataSet[i]
			pushes.noteGroup(p.GroupName)
			t.producerGroup(&p.GroupName)
		}
		for i := range hb.ConsumerDataSet {
			c := &hb.ConsumerDataSet[i]
			pushes.noteGroup(c.GroupName)
			t.group(&c.GroupName)
			for _, s := range c.SubscriptionDataSet {
				if s != nil {
					t.topic(&s.Topic)
				}
			}
		}
	})(t, x)
	if err == nil {
		x.Conn.SetRequestEditor(pushes.edit)
	}
	return err
}

func fullAssignment(t *translation, b *protocol.QueryAssignmentBody) {
	t.topic(&b.Topic)
	t.group(&b.ConsumerGroup)
}

func fullLocks(t *translation, b *protocol.LockBatchBody) {
	t.group(&b.ConsumerGroup)
	for i := range b.MQSet {
		t.topic(&b.MQSet[i].Topic)
	}
}

func fullAcks(t *translation, b *protocol.BatchAckBody) {
	for _, acks := range [][]protocol.BatchAck{b.Acks, b.Reported} {
		for i := range acks {
			t.topicOfGroup(&acks[i].Topic, acks[i].ConsumerGroup)
			t.group(&acks[i].ConsumerGroup)
		}
	}
}

func fullLiteSubscriptions(t *translation, b *protocol.LiteSubscriptions) {
	for i := range b.Subscriptions {
		t.topic(&b.Subscriptions[i].Topic)
		t.group(&b.Subscriptions[i].Group)
	}
}

func fullRequestMode(t *translation, b *protocol.MessageRequestMode) {
	t.topic(&b.Topic)
	t.group(&b.ConsumerGroup)
}

func fullTopicConfigs(t *translation, b *protocol.CreateTopicListBody) {
	for _, c := range b.TopicConfigList {
		if c != nil {
			t.topic(&c.TopicName)
		}
	}
}

func fullGroupConfig(t *translation, c *protocol.SubscriptionGroupConfig) {
	t.group(&c.GroupName)
	for i := range c.SubscriptionDataSet {
		t.topic(&c.SubscriptionDataSet[i].Topic)
	}
	FullAttributes(t.namespace, c.Attributes)
}

func fullGroupConfigs(t *translation, b *protocol.SubscriptionGroupListBody) {
	for _, c := range b.GroupConfigList {
		if c != nil {
			fullGroupConfig(t, c)
		}
	}
}

func fullDeletedTopics(t *translation, b *protocol.DeleteTopicListBody) {
	for i := range b.TopicList {
		t.topic(&b.TopicList[i])
	}
}

func fullDeletedGroups(t *translation, b *protocol.DeleteGroupListBody) {
	for i := range b.GroupNameList {
		t.group(&b.GroupNameList[i])
	}
}

// fullOrderKey translates the key of a key-value setting, if that key is the name of an ordered topic.
func fullOrderKey(t *translation, x *remoting.Exchange) error {
	fields := x.Request.Fields
	if fields.Text("namespace") != protocol.NamespaceOrderTopics {
		return nil
	}
	for i := range fields {
		if f := &fields[i]; string(f.Key) == "key" {
			f.Value = []byte(t.fullField(topicName, string(f.Value), ""))
		}
	}
	return nil
}
