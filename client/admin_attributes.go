// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/topicadmin"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// ErrExists is wrapped by the errors of [Admin.CreateTopicWith] and [Admin.CreateGroup] if the topic or group already
// exists. Its settings are then unchanged, and may differ from the given settings.
var ErrExists = errors.New("it already exists")

// Attributes holds optional settings of a topic or consumer group by name, such as "message.type".
//
// When you update a topic or group, an empty value removes the attribute. Attributes that are not in the map keep their
// values.
type Attributes map[string]string

// changes converts the attributes to the form in which brokers expect an update:
//   - An attribute with a value gets the key "+name", which sets the attribute.
//   - An attribute with an empty value gets the key "-name", which removes the attribute. It is left out if the topic
//     or group does not currently have that attribute.
func (attributes Attributes) changes(current map[string]string) map[string]string {
	changes := map[string]string{}
	for name, value := range attributes {
		if value != "" {
			changes["+"+name] = value
		} else if _, found := current[name]; found {
			changes["-"+name] = ""
		}
	}
	return changes
}

// CreateTopicWith creates a topic with attributes, and with the given number of queues on each of its broker
// groups. Some attributes, such as "cleanup.policy", cannot be set later. If the topic already exists, the error
// wraps [ErrExists].
func (a *Admin) CreateTopicWith(ctx context.Context, topic string, queues int, attributes Attributes) error {
	op := "create topic " + topic
	if err := between("queues", queues, 1, protocol.MaxQueues); err != nil {
		return invalid(op, err)
	}
	cfg := protocol.NewTopicConfig(a.cfg.cluster.fullName(topic))
	cfg.ReadQueueNums, cfg.WriteQueueNums = int32(queues), int32(queues)
	cfg.Attributes = attributes.changes(nil)
	_, err := topicadmin.CreateTopic(ctx, a.a, a.oneCluster(), cfg)
	return a.creationFailure(op, err)
}

// creationFailure converts the error from creating a topic or group to an *Error, as Admin.failure does. If the topic
// or group already exists, the result wraps ErrExists.
func (a *Admin) creationFailure(op string, err error) error {
	if exists, ok := errors.AsType[*topicadmin.ExistsError](err); ok {
		err = fmt.Errorf("%w at %s", ErrExists, strings.Join(exists.At, ", "))
	}
	return a.failure(op, err)
}

// TopicAttributes returns the attributes that are set for a topic. If the brokers differ, it returns the attributes at
// the broker whose name sorts first. If the topic does not exist, the error has the code [CodeTopicNotExist].
func (a *Admin) TopicAttributes(ctx context.Context, topic string) (Attributes, error) {
	configs, err := topicadmin.TopicConfigs(ctx, a.a, a.oneCluster(), a.cfg.cluster.fullName(topic))
	if err != nil || len(configs) == 0 {
		return nil, a.failure("attributes of topic "+topic, cmp.Or(err, admin.ErrNoTopic))
	}
	return configs[admin.SortedKeys(configs)[0]].Attributes, nil
}

// ErrWouldLoseMessages is wrapped by the error of [Admin.SetTopicAttributes] if a broker has refused the change, because
// it could remove unread messages. The error names the groups that would lose them.
var ErrWouldLoseMessages error = protocol.ErrWouldLose

// ForceTopicAttributes is like [Admin.SetTopicAttributes], but makes the change even if it removes unread messages.
func (a *Admin) ForceTopicAttributes(ctx context.Context, topic string, attributes Attributes) error {
	return a.SetTopicAttributes(admin.Force(ctx, true), topic, attributes)
}

// SetTopicAttributes changes attributes of a topic at all brokers that have the topic. A change can delete messages, for
// example if it shortens "reserve.time", the topic's retention time. If some of them are unread, the error wraps
// [ErrWouldLoseMessages]. Java brokers, and those with refuseLossyChanges=false, make the change.
func (a *Admin) SetTopicAttributes(ctx context.Context, topic string, attributes Attributes) error {
	op := "set attributes of topic " + topic
	configs, err := topicadmin.TopicConfigsToChange(ctx, a.a, a.oneCluster(), a.cfg.cluster.fullName(topic))
	if err != nil {
		return a.failure(op, err)
	}
	for broker, old := range configs {
		cfg := old.Clone()
		cfg.TopicFilterType = cmp.Or(cfg.TopicFilterType, protocol.SingleTag)
		cfg.Attributes = attributes.changes(old.Attributes)
		configs[broker] = cfg
	}
	_, err = topicadmin.UpdateTopic(ctx, a.a, a.oneCluster(), configs)
	return a.failure(op, err)
}
