// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package topics

import (
	"context"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/goddard-mq/goddard/internal/access/auth"
	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/clusteradmin"
	"github.com/goddard-mq/goddard/internal/admin/numbering"
	"github.com/goddard-mq/goddard/internal/admin/topicadmin"
	"github.com/goddard-mq/goddard/internal/kafka/backend"
	"github.com/goddard-mq/goddard/internal/wire/attr"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// CreatePartitions serves CreatePartitions, as 'goddard topic expand' does. Assignments of replicas are ignored.
func CreatePartitions(ctx context.Context, call *backend.Call, req *kmsg.CreatePartitionsRequest, resp *kmsg.CreatePartitionsResponse) {
	each := changes{call: call, actions: auth.Create, count: len(req.Topics)}
	for _, t := range req.Topics {
		result := kmsg.CreatePartitionsResponseTopic{Topic: t.Topic}
		result.ErrorCode, result.ErrorMessage = each.run(ctx, t.Topic, func(ctx context.Context, stored string) error {
			planned, err := planPartitions(ctx, call, stored, int(t.Count))
			if err != nil || req.ValidateOnly {
				return err
			}
			return addPartitions(ctx, call.Cluster.Admin, stored, planned, int(t.Count))
		})
		resp.Topics = append(resp.Topics, result)
	}
}

// planPartitions returns the changes that give a topic more partitions.
func planPartitions(ctx context.Context, call *backend.Call, topic string, partitions int) ([]topicadmin.QueueChange, error) {
	a := call.Cluster.Admin
	numbers, _, err := numbering.Of(ctx, a, topic)
	if err != nil {
		return nil, err
	}
	if partitions <= len(numbers) {
		return nil, backend.Refuse(kerr.InvalidPartitions, "topic %s has %d partitions, and their number can only rise", topic, len(numbers))
	}
	masters, err := openMasters(ctx, call)
	if err != nil {
		return nil, err
	}
	configs, err := configsAt(ctx, a, masters, topic)
	if err != nil {
		return nil, err
	}
	home := configs[numbers[0].Broker]
	if home == nil {
		return nil, fmt.Errorf("topic %s gets new partitions only while %s has it and accepts messages", topic, numbers[0].Broker)
	}
	chosen := chooseMasters(ctx, a, topic, numbers, partitions, a.UsualTopicGroups(), masters)
	grown, err := grow(topic, numbers, partitions, chosen)
	if err != nil {
		return nil, err
	}
	growing := slices.DeleteFunc(masters, func(m master) bool { return grown.CountAt(m.Name) == protocol.QueueNumbers(numbers).CountAt(m.Name) })
	planned := missingQueues(grown, growing, configs, home)
	return planned, clusteradmin.CheckQueueLimit(ctx, a, topic, planned)
}

// addPartitions numbers the present queues first, so that they keep the partitions that clients have seen.
func addPartitions(ctx context.Context, a *admin.Conn, topic string, planned []topicadmin.QueueChange, partitions int) error {
	if _, err := numbering.Ensure(ctx, a, topic); err != nil {
		return err
	}
	// In Kafka, new partitions always move keys, and the request has no way to confirm that. Only declared order forbids it.
	ordered := func(c topicadmin.QueueChange) bool {
		return attr.DependsOnKeyPlaces(c.Config, attr.KeyUse{}) == attr.KeysOrdered
	}
	if !slices.ContainsFunc(planned, ordered) {
		ctx = admin.Consenting(ctx, protocol.ConsentDisorder)
	}
	if _, err := clusteradmin.Expand(ctx, a, topic, planned); err != nil {
		return err
	}
	numbers, err := numbering.Ensure(ctx, a, topic)
	if err == nil && len(numbers) < partitions {
		err = fmt.Errorf("the new partitions of topic %s appear when %s has a master again", topic, numbers[0].Broker)
	}
	return err
}

// configsAt returns the settings of a topic at those of some masters that have it, by broker group.
func configsAt(ctx context.Context, a *admin.Conn, masters []master, topic string) (map[string]*protocol.TopicConfig, error) {
	found, err := admin.Each("ask for topic "+topic, masters, func(m master) (*protocol.TopicConfig, error) {
		config, err := topicadmin.TopicConfigAt(ctx, a, m.Addr, topic)
		if admin.IsCode(err, protocol.TopicNotExist) {
			return nil, nil
		}
		return config, err
	})
	configs := map[string]*protocol.TopicConfig{}
	for i, config := range found {
		if config != nil {
			configs[masters[i].Name] = config
		}
	}
	return configs, err
}

// missingQueues returns the changes that give some masters their queues in numbers, with that of the home first. A master
// without an entry in configs gets the other settings from template.
func missingQueues(
	numbers protocol.QueueNumbers, masters []master, configs map[string]*protocol.TopicConfig, template *protocol.TopicConfig,
) (planned []topicadmin.QueueChange) {
	for _, m := range masters {
		c := topicadmin.QueueChange{Broker: m.Broker, To: numbers.CountAt(m.Name), Config: configs[m.Name]}
		if c.Config == nil {
			c.Config = template.Clone()
			c.Config.ReadQueueNums, c.Config.WriteQueueNums = 0, 0
		}
		c.From = c.Config.WriteQueueNums
		switch {
		case c.To == 0:
		case m.Name == numbers[0].Broker:
			planned = slices.Insert(planned, 0, c)
		default:
			planned = append(planned, c)
		}
	}
	return planned
}

// ListReassignments serves ListPartitionReassignments. A partition never moves to another broker group, so there are none.
func ListReassignments(context.Context, *backend.Call, *kmsg.ListPartitionReassignmentsRequest, *kmsg.ListPartitionReassignmentsResponse) {
}

// DescribeLogDirs serves DescribeLogDirs, without which consoles show the cluster as offline. All partitions share one log,
// so none has a size. Java's client takes a response without a directory for a refusal.
func DescribeLogDirs(_ context.Context, _ *backend.Call, _ *kmsg.DescribeLogDirsRequest, resp *kmsg.DescribeLogDirsResponse) {
	dir := kmsg.NewDescribeLogDirsResponseDir()
	dir.Dir = "commitlog"
	resp.Dirs = append(resp.Dirs, dir)
}
