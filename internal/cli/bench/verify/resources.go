// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package verify

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/goddard-mq/goddard/client"
	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/groupadmin"
	"github.com/goddard-mq/goddard/internal/admin/topicadmin"
	"github.com/goddard-mq/goddard/internal/routing/route"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Cluster holds the ways to reach the cluster that is checked.
type Cluster struct {
	Admin  *admin.Conn
	Target admin.Target
	Option client.Option
}

// resources creates and deletes the topics and groups of a run.
type resources struct {
	Cluster
	masters []admin.Broker // are the masters at the start
	names   []string       // holds the names under which a topic or a group may exist
}

// findMasters fails if a broker group is known to be down, because the run would not check that group.
func (r *resources) findMasters(ctx context.Context) (err error) {
	if r.masters, err = r.Admin.Masters(ctx, r.Target); err != nil {
		return err
	}
	if absent := r.Admin.Absent(r.Target); len(absent) > 0 {
		return fmt.Errorf("%w: start all servers before the run", &admin.AbsentError{Groups: absent})
	}
	return nil
}

// create creates a topic and a consumer group with the same name, and returns the writable queues.
func (r *resources) create(ctx context.Context, name string, perBroker int) ([]client.Queue, error) {
	topic := protocol.NewTopicConfig(name)
	topic.ReadQueueNums, topic.WriteQueueNums = int32(perBroker), int32(perBroker)
	everywhere := r.Target
	if everywhere.IsWhole() {
		everywhere.TopicGroups = len(r.masters) // The run checks each broker group.
	}
	err := topicadmin.AddTopic(ctx, r.Admin, everywhere, topic)
	if !admin.IsCode(err, protocol.NoPermission) {
		r.names = append(r.names, name) // after a failure, some brokers may have the topic
	}
	if err != nil {
		return nil, err
	}
	if _, err := groupadmin.SetGroup(ctx, r.Admin, r.Target, protocol.NewSubscriptionGroupConfig(name)); err != nil {
		return nil, err
	}
	data, err := r.Admin.TopicRoute(ctx, name)
	if err != nil {
		return nil, err
	}
	var queues []client.Queue
	for _, q := range route.New(name, data).Write {
		queues = append(queues, client.Queue{Topic: name, Broker: q.BrokerName, ID: int(q.QueueID)})
	}
	if len(queues) == 0 {
		return nil, fmt.Errorf("no broker accepts messages for topic %s: check the setting brokerPermission", name)
	}
	return queues, nil
}

// timerVersion is the number of RocketMQ 5.0.0 in responses. Older brokers have only delay levels.
const timerVersion = 413

// timedDelivery returns the kind of delay that all brokers support.
func (r *resources) timedDelivery(ctx context.Context, topic string) (client.Delivery, error) {
	for _, b := range r.masters {
		resp, err := r.Admin.Call(ctx, b.Addr, &remoting.Command{
			Code:   protocol.GetMaxOffset,
			Header: header.Of(&protocol.QueueHeader{Topic: topic}),
		})
		if err != nil {
			return client.Delivery{}, fmt.Errorf("request the version of broker %s: %w", b.Name, err)
		}
		if resp.Version < timerVersion {
			return client.Level(delayLevel), nil
		}
	}
	return client.After(delay), nil
}

// remove deletes the topics and groups. After an error, r.names holds those that may remain.
func (r *resources) remove(ctx context.Context) error {
	if len(r.names) == 0 {
		return nil
	}
	now, err := r.Admin.Masters(ctx, r.Target)
	if err != nil {
		return err
	}
	for _, b := range r.masters {
		// Without shared metadata, a broker that is down would miss the deletion unnoticed.
		listed := slices.ContainsFunc(now, func(other admin.Broker) bool { return other.Name == b.Name })
		if !listed && !r.Admin.Shared() {
			return &admin.AbsentError{Groups: []string{b.Name}}
		}
	}
	for ; len(r.names) > 0; r.names = r.names[1:] {
		_, err := groupadmin.DeleteGroup(ctx, r.Admin, r.Target, r.names[0], true)
		if err != nil && !errors.Is(err, groupadmin.ErrNoGroup) {
			return err
		}
		_, err = topicadmin.DeleteTopic(ctx, r.Admin, r.Target, r.names[0])
		if err != nil && !errors.Is(err, admin.ErrNoTopic) {
			return err
		}
	}
	return nil
}
