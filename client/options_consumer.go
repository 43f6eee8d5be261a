// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package client

import (
	"context"
	"time"
)

// subscription is a topic with the handler for its messages.
type subscription struct {
	topic   string
	filter  Filter
	batch   int // maximum number of messages per call of handler
	handler BatchHandler
	rates   *rates // set by NewConsumer
}

// Subscribe adds a topic, selects the messages to consume and sets their handler. At least one subscription is required.
// All members of a group must have the same topics and filters.
func Subscribe(topic string, f Filter, h Handler) ConsumerOption {
	s := subscription{topic: topic, filter: f, batch: 1}
	if h != nil {
		s.handler = func(ctx context.Context, batch []*Received) error { return h(ctx, batch[0]) }
	}
	return consumerOption(func(c *consumerConfig) { c.subscriptions = append(c.subscriptions, s) })
}

// SubscribeBatch is [Subscribe] with a handler for several messages at once, at most batch of them. The messages of a call
// are from one queue and in order. The consumer does not wait until a batch is full (RocketMQ:
// consumeMessageBatchMaxSize).
func SubscribeBatch(topic string, f Filter, batch int, h BatchHandler) ConsumerOption {
	s := subscription{topic: topic, filter: f, batch: batch, handler: h}
	return consumerOption(func(c *consumerConfig) { c.subscriptions = append(c.subscriptions, s) })
}

// Orderly delivers the messages of each queue one after another, in order, to one member of the group. Messages with the
// same [Message.ShardingKey] are in the same queue (RocketMQ: MessageListenerOrderly).
//
// If a handler fails, its queue waits for retryDelay, 0 means one second, and the message is handled again before all
// later ones. By default this never ends: [MaxAttempts] sets when the message becomes a dead letter and the queue
// continues (RocketMQ: suspendCurrentQueueTimeMillis).
//
// The consumer locks its queues at their brokers. After a crash, a broker assigns them to another member within a minute.
// If a lock is lost because the broker could not be reached for 30 s, the context of the running handler is canceled.
func Orderly(retryDelay time.Duration) ConsumerOption {
	return consumerOption(func(c *consumerConfig) {
		c.orderly = true
		c.retryDelay = retryDelay
		if retryDelay == 0 {
			c.retryDelay = time.Second
		}
	})
}

// Broadcast delivers each message to every consumer of the group instead of one of them (RocketMQ:
// MessageModel.BROADCASTING).
//
// Each consumer stores its own progress in the file offsets.json, see [OffsetDir]. The default of [Instance] is DEFAULT, so
// that the consumer finds the file after a restart. Several consumers of a group on one machine need different instances.
//
// A message whose handler fails is logged and not delivered again, unless the consumer is [Orderly].
func Broadcast() ConsumerOption {
	return consumerOption(func(c *consumerConfig) { c.broadcast = true })
}

// OffsetDir sets the directory for the progress of a [Broadcast] consumer. The file is CLIENT_ID/GROUP/offsets.json, in
// the format of RocketMQ's Java client. Default: .rocketmq_offsets in the home directory (RocketMQ:
// rocketmq.client.localOffsetStoreDir).
func OffsetDir(dir string) ConsumerOption {
	return consumerOption(func(c *consumerConfig) { c.offsetDir = dir })
}

// Concurrency sets the maximum number of handlers that run at the same time. Default 20 (RocketMQ:
// consumeThreadMax).
//
// Topics and queues with waiting messages get equal shares. Up to a quarter of n is reserved for
// queues without a running handler, so that slow messages of one queue do not block the others. A
// consumer of many queues of which only one has messages therefore runs three quarters of n
// handlers.
func Concurrency(n int) ConsumerOption {
	return consumerOption(func(c *consumerConfig) { c.concurrency = n })
}

// MaxAttempts sets how many times a message is handled before it becomes a dead letter. 1 means no retry. Default 0: the
// group's setting at the broker applies, and for [Orderly] consumers there is no limit.
//
// Note that the broker's setting (retryMaxTimes, 'goddard group create --retry-max') and RocketMQ's
// maxReconsumeTimes count retries, without the first attempt: 16, the default, means that a message
// is handled 17 times.
//
// -1, the default of an earlier release, means the same as 0.
func MaxAttempts(n int) ConsumerOption {
	if n == -1 {
		n = 0
	}
	return consumerOption(func(c *consumerConfig) { c.maxAttempts = n })
}

// CommitInterval sets the interval at which the group's progress is stored. Default 5 s (RocketMQ:
// persistConsumerOffsetInterval).
func CommitInterval(d time.Duration) ConsumerOption {
	return consumerOption(func(c *consumerConfig) { c.commitInterval = d })
}

// RebalanceInterval sets the interval at which the assignment of queues is checked. It is also
// checked when a broker reports that members joined or left, and when a topic's route changes.
// Default 20 s (RocketMQ: rocketmq.client.rebalance.waitInterval).
func RebalanceInterval(d time.Duration) ConsumerOption {
	return consumerOption(func(c *consumerConfig) { c.rebalance = d })
}

// CachedMessages limits the number of messages per queue that wait for a handler. Pulling pauses at
// the limit, which the last pull can exceed by [PullBatch]. Default 1000 (RocketMQ: pullThresholdForQueue).
func CachedMessages(n int) ConsumerOption {
	return consumerOption(func(c *consumerConfig) { c.cachedCount = n })
}

// CachedSpan limits the difference between the offsets of the oldest unfinished message of a queue and the newest pulled
// one. Messages behind an unfinished one are delivered again after a crash, and this limits their number. Default 2000
// (RocketMQ: consumeConcurrentlyMaxSpan).
func CachedSpan(n int) ConsumerOption {
	return consumerOption(func(c *consumerConfig) { c.maxSpan = n })
}

// CachedBytes limits the total body size, in bytes, of the messages that wait for a handler: perQueue in one queue, and
// total in all queues of the consumer. Pulling pauses at a limit. A queue without waiting messages pulls also when total
// is exceeded, at most 256 KiB or one message, so that it does not depend on the others. At least 1 MiB each. Default 100 MiB and 512 MiB
// (RocketMQ: pullThresholdSizeForQueue, pullThresholdSizeForTopic).
func CachedBytes(perQueue, total int) ConsumerOption {
	return consumerOption(func(c *consumerConfig) { c.cachedBytes, c.cachedTotal = perQueue, total })
}

// PullInterval sets the time between two pulls from a queue, to limit the rate at which messages arrive. Default 0: the next
// pull follows immediately (RocketMQ: pullInterval).
func PullInterval(d time.Duration) ConsumerOption {
	return consumerOption(func(c *consumerConfig) { c.pullInterval = d })
}

// HandlerTimeout sets the time after which the context of a handler is canceled. Default 15 min
// (RocketMQ: consumeTimeout).
func HandlerTimeout(d time.Duration) ConsumerOption {
	return consumerOption(func(c *consumerConfig) { c.handlerTimeout = d })
}

// DrainTimeout sets how long Close waits for running handlers. Messages whose handlers take longer
// are delivered again. Default 30 s (RocketMQ: awaitTerminationMillisWhenShutdown, default 0).
func DrainTimeout(d time.Duration) ConsumerOption {
	return consumerOption(func(c *consumerConfig) { c.drain = d })
}
