// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package topics

import (
	"context"
	"errors"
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
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// defaultPartitions is Kafka's default of num.partitions. Tools that leave the number open rely on its total order.
const defaultPartitions = 1

// Create serves CreateTopics. Replication factors and assignments are accepted, but the broker groups decide on replicas.
func Create(ctx context.Context, call *backend.Call, req *kmsg.CreateTopicsRequest, resp *kmsg.CreateTopicsResponse) {
	each := changes{call: call, actions: auth.Create, count: len(req.Topics)}
	named := map[string]int{}
	for _, t := range req.Topics {
		named[t.Topic]++
	}
	for _, t := range req.Topics {
		times := named[t.Topic]
		if times == 0 { // Each name gets one result.
			continue
		}
		delete(named, t.Topic)
		result := kmsg.NewCreateTopicsResponseTopic()
		result.Topic = t.Topic
		result.ErrorCode, result.ErrorMessage = each.run(ctx, t.Topic, func(ctx context.Context, stored string) error {
			if times > 1 {
				return backend.Refuse(kerr.InvalidRequest, "the request names the topic %s %d times", t.Topic, times)
			}
			c, err := creationOf(&t)
			if err != nil {
				return err
			}
			c.call, c.topic, c.validateOnly = call, stored, req.ValidateOnly
			if err := c.run(ctx); err != nil {
				return err
			}
			result.NumPartitions, result.ReplicationFactor = int32(c.partitions), 1
			result.Configs = []kmsg.CreateTopicsResponseTopicConfig{}
			for _, s := range topicSettings(c.attributes, c.masters[0]) {
				result.Configs = append(result.Configs, kmsg.CreateTopicsResponseTopicConfig{Name: s.name, Value: &s.value, Source: int8(s.source)})
			}
			return nil
		})
		resp.Topics = append(resp.Topics, result)
	}
}

// AutoCreate creates a topic with the default settings, unless it exists or the brokers have reached autoCreateTopicLimit.
// stored is its stored name. The caller checks the client's right, and whether topics may be created by use.
func AutoCreate(ctx context.Context, call *backend.Call, stored string) error {
	c := creation{call: call, topic: stored, partitions: defaultPartitions, byUse: true}
	err := finish(ctx, call, stored, func(ctx context.Context, _ string) error { return c.run(ctx) })
	if errors.Is(err, kerr.TopicAlreadyExists) {
		return nil
	}
	return err
}

// creation is the creation of one topic.
type creation struct {
	call         *backend.Call
	topic        string
	partitions   int
	settings     settings
	validateOnly bool
	byUse        bool

	// run sets these fields.
	masters    []master
	attributes map[string]string
}

// creationOf returns the partitions and settings that a request asks for.
func creationOf(t *kmsg.CreateTopicsRequestTopic) (*creation, error) {
	c := &creation{partitions: int(t.NumPartitions)}
	switch {
	case t.ReplicationFactor < 1 && t.ReplicationFactor != -1:
		return nil, backend.Refuse(kerr.InvalidReplicationFactor, "the replication factor is %d: want at least 1, or -1", t.ReplicationFactor)
	case len(t.ReplicaAssignment) > 0 && t.NumPartitions != -1:
		return nil, backend.Refuse(kerr.InvalidRequest, "give either the number of partitions or their replicas, not both")
	case len(t.ReplicaAssignment) > 0:
		c.partitions = len(t.ReplicaAssignment)
	case t.NumPartitions == -1:
		c.partitions = defaultPartitions
	}
	for _, config := range t.Configs {
		if err := c.settings.set(config.Name, config.Value); err != nil {
			return nil, err
		}
	}
	return c, nil
}

// run creates the topic at its home, and then at the other groups. Each gets all numbers with its queues, so no client
// ever sees fewer partitions. Of two servers that create the topic at once, the home accepts the numbers of only one.
func (c *creation) run(ctx context.Context) (err error) {
	if err := c.checkMissing(ctx); err != nil {
		return err
	}
	if c.masters, err = openMasters(ctx, c.call); err != nil {
		return err
	}
	a := c.call.Cluster.Admin
	chosen := chooseMasters(ctx, a, c.topic, nil, c.partitions, a.UsualTopicGroups(), c.masters)
	numbers, err := grow(c.topic, nil, c.partitions, chosen)
	if err != nil {
		return err
	}
	c.attributes = c.settings.attributes(shortestHours(c.masters), c.call.MayAssumeRetention())
	c.attributes[protocol.AttrQueueNumbers] = numbers.String()
	template := protocol.NewTopicConfig(c.topic)
	template.Attributes = c.attributes
	planned := missingQueues(numbers, c.masters, nil, template)
	if err := c.checkLimits(ctx, planned); err != nil || c.validateOnly {
		return err
	}
	if err := createAt(ctx, c.call.Cluster.Admin, planned[:1]); err != nil {
		if exists := c.checkMissing(ctx); errors.Is(exists, kerr.TopicAlreadyExists) {
			return exists
		}
		return err
	}
	return c.complete(ctx, numbers)
}

// checkMissing returns an error unless the topic is known not to exist. It completes a creation that was interrupted.
func (c *creation) checkMissing(ctx context.Context) error {
	numbers, _, err := numbering.Of(ctx, c.call.Cluster.Admin, c.topic)
	switch {
	case admin.IsCode(err, protocol.TopicNotExist):
		return nil
	case errors.Is(err, numbering.ErrUnsupported):
	case err != nil:
		return err
	case len(numbers) == c.partitions && !c.validateOnly:
		if err := c.complete(ctx, numbers); err != nil {
			return err
		}
	}
	return backend.Refuse(kerr.TopicAlreadyExists, "topic %s already exists", c.topic)
}

// complete creates the topic, as its home has it, at the other groups that have numbers but no queues. It skips a group
// without a master, unless this creation has just chosen that group.
func (c *creation) complete(ctx context.Context, numbers protocol.QueueNumbers) (err error) {
	a := c.call.Cluster.Admin
	masters := c.masters
	if masters == nil {
		if masters, err = answeringMasters(ctx, c.call); err != nil {
			return err
		}
	}
	masters = slices.DeleteFunc(slices.Clone(masters), func(m master) bool { return numbers.CountAt(m.Name) == 0 })
	configs, err := configsAt(ctx, a, masters, c.topic)
	home := configs[numbers[0].Broker]
	if err == nil && home != nil {
		missing := slices.DeleteFunc(masters, func(m master) bool { return configs[m.Name] != nil })
		err = createAt(ctx, a, missingQueues(numbers, missing, nil, home))
	} else if err == nil && c.masters != nil {
		err = fmt.Errorf("%s: %w", numbers[0].Broker, admin.ErrNoMaster)
	}
	if err != nil {
		return fmt.Errorf("topic %s may lack some of its partitions, so repeat the request: %w", c.topic, err)
	}
	return nil
}

// checkLimits returns an error if the topic would exceed a limit at a later broker group, or autoCreateTopicLimit.
func (c *creation) checkLimits(ctx context.Context, planned []topicadmin.QueueChange) error {
	a := c.call.Cluster.Admin
	if !c.byUse {
		return clusteradmin.CheckQueueLimit(ctx, a, c.topic, planned)
	}
	one := header.Of(&protocol.AllTopicConfigHeader{After: new(""), MaxTopicNum: new(int32(1))})
	resp, err := a.Ask(ctx, planned[0].Broker.Addr, &remoting.Command{Code: protocol.GetAllTopicConfig, Header: one})
	if err != nil {
		return err
	}
	var all protocol.AllTopicConfigResponse
	if err := header.Decode(resp.Fields, &all); err != nil {
		return err
	}
	home := c.masters[slices.IndexFunc(c.masters, func(m master) bool { return m.Broker == planned[0].Broker })]
	if int64(all.TotalTopicNum) >= home.number("autoCreateTopicLimit") {
		return backend.Refuse(kerr.PolicyViolation, "topic %s is not created, because %s has %d topics: "+
			"delete unused ones, create it with an administration tool, or raise autoCreateTopicLimit", c.topic, home.Name, all.TotalTopicNum)
	}
	return nil
}

// createAt creates a topic at broker groups. Another server may do the same meanwhile.
func createAt(ctx context.Context, a *admin.Conn, planned []topicadmin.QueueChange) error {
	var errs []error
	for _, p := range planned {
		config := p.Config.Clone()
		config.ReadQueueNums, config.WriteQueueNums = p.To, p.To
		config.Attributes = topicadmin.Creation(config.Attributes)
		_, err := topicadmin.CreateTopic(ctx, a, admin.Target{Cluster: p.Broker.Cluster, Broker: p.Broker.Name}, config)
		if err == nil {
			continue
		}
		now, _ := topicadmin.TopicConfigAt(ctx, a, p.Broker.Addr, config.TopicName) // nil if the topic is still missing
		if now == nil || now.Attributes[protocol.AttrQueueNumbers] != p.Config.Attributes[protocol.AttrQueueNumbers] {
			errs = append(errs, err)
		}
	}
	return errors.Join(errs...)
}
