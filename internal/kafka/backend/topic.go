// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package backend

import (
	"context"
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/numbering"
	"github.com/goddard-mq/goddard/internal/admin/topicadmin"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Topic is what the endpoint knows about a topic. It must not be changed.
type Topic struct {
	Name    string            // is the stored name
	Queues  []numbering.Queue // has the queue of each partition
	Numbers string            // is Queues as text
	// Configs has the settings at each broker group that has answered.
	Configs map[string]*protocol.TopicConfig

	numbered bool // is false if the numbers of Queues are not stored yet
}

func (c *Cluster) fetchTopic(ctx context.Context, name string) (*Topic, error) {
	queues, numbered, err := numbering.Of(ctx, c.Admin, name)
	if err != nil {
		return nil, err
	}
	configs, err := topicadmin.TopicConfigs(ctx, c.Admin, admin.AllClusters, name)
	if len(configs) == 0 { // All its broker groups may be down, which clients must not take for a deletion.
		configs, _ = c.Admin.TopicWithoutMaster(ctx, admin.AllClusters, name)
	}
	if len(configs) == 0 && err != nil {
		return nil, topicError(name, err)
	}
	return newTopic(name, queues, configs, numbered), nil
}

func newTopic(name string, queues protocol.QueueNumbers, configs map[string]*protocol.TopicConfig, numbered bool) *Topic {
	return &Topic{Name: name, Queues: queues, Numbers: queues.String(), Configs: configs, numbered: numbered}
}

// topicError gives a missing topic the code by which the cache knows it.
func topicError(name string, err error) error {
	if errors.Is(err, admin.ErrNoTopic) {
		return protocol.Errorf(protocol.TopicNotExist, "topic %s does not exist", name)
	}
	return err
}

// Topic returns a topic as it was at most maxAge ago. It changes nothing, so the partitions of a topic that no Kafka
// client has read or written yet can still change.
func (c *Cluster) Topic(ctx context.Context, name string, maxAge time.Duration) (*Topic, error) {
	return c.topics.Get(ctx, name, maxAge)
}

// ForgetTopic makes the next call ask for a topic again. Call it after a change of the topic.
func (c *Cluster) ForgetTopic(name string) { c.topics.Forget(name) }

// Queried returns a topic for a question about offsets. Unlike Numbered, it changes nothing, because monitors ask about
// all topics. highest is the highest partition that the caller needs.
func (c *Cluster) Queried(ctx context.Context, name string, highest int32) (*Topic, error) {
	t, err := c.Topic(ctx, name, Recent)
	if err == nil && (!t.numbered || int(highest) >= len(t.Queues)) {
		return c.Topic(ctx, name, JustNow)
	}
	return t, err
}

// Numbered returns a topic whose partitions keep their queues for good. It numbers the queues if that is not done yet.
// highest is the highest partition that the caller needs, so that a partition that was just added is found.
func (c *Cluster) Numbered(ctx context.Context, name string, highest int32) (*Topic, error) {
	t, err := c.Topic(ctx, name, Recent)
	if err == nil && int(highest) >= len(t.Queues) {
		t, err = c.Topic(ctx, name, JustNow)
	}
	if err != nil || t.numbered {
		return t, err
	}
	queues, err := numbering.Ensure(ctx, c.Admin, name)
	if err != nil {
		return nil, err
	}
	c.ForgetTopic(name)
	return newTopic(name, queues, t.Configs, true), nil
}

// Queue returns the queue of a partition.
func (t *Topic) Queue(partition int32) (numbering.Queue, error) {
	if partition < 0 || int(partition) >= len(t.Queues) {
		return numbering.Queue{}, kerr.UnknownTopicOrPartition
	}
	return t.Queues[partition], nil
}
