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
	rates   *rates // statistics of pulls and handler calls; set by NewConsumer
}

// Subscribe makes the consumer call h for each message of the topic that matches the filter f. A consumer needs at
// least one subscription. All members of a group must have the same topics and filters.
func Subscribe(topic string, f Filter, h Handler) ConsumerOption {
	s := subscription{topic: topic, filter: f, batch: 1}
	if h != nil {
		s.handler = func(ctx context.Context, batch []*Received) error { return h(ctx, batch[0]) }
	}
	return consumerOption(func(c *consumerConfig) { c.subscriptions = append(c.subscriptions, s) })
}

// SubscribeBatch is like [Subscribe], but passes several messages to each call of the handler, up to the given batch
// size. RocketMQ calls this limit consumeMessageBatchMaxSize. The messages of one call come from the same queue and are
// in order. The consumer does not wait until a batch is full.
func SubscribeBatch(topic string, f Filter, batch int, h BatchHandler) ConsumerOption {
	s := subscription{topic: topic, filter: f, batch: batch, handler: h}
	return consumerOption(func(c *consumerConfig) { c.subscriptions = append(c.subscriptions, s) })
}

// Orderly makes the consumer handle the messages of each queue one after another, in order. Only one member of the
// group handles a queue at a time. Messages with the same [Message.ShardingKey] are in the same queue. The option
// corresponds to using a MessageListenerOrderly in RocketMQ.
//
// If a handler fails, its queue pauses for retryDelay, and then the message is handled again before any later message.
// A retryDelay of 0 means one second. RocketMQ calls this delay suspendCurrentQueueTimeMillis.
//
// By default, the retries never end. With [MaxAttempts], a message that keeps failing is moved to the dead-letter
// queue, and the consumer continues with the next message.
//
// The consumer locks its queues at their brokers. If the consumer crashes, another member can take over the queues
// within a minute. If the consumer cannot reach a broker for 30 seconds, it treats the lock as lost and cancels the
// context of the running handler.
func Orderly(retryDelay time.Duration) ConsumerOption {
	return consumerOption(func(c *consumerConfig) {
		c.orderly = true
		c.retryDelay = retryDelay
		if retryDelay == 0 {
			c.retryDelay = time.Second
		}
	})
}

// Broadcast delivers each message to every consumer of the group, instead of to only one consumer. RocketMQ calls this
// mode MessageModel.BROADCASTING.
//
// Each consumer stores its own progress in a local file, see [OffsetDir]. The path of the file contains the consumer's
// [Instance] name. With Broadcast, that name defaults to DEFAULT, so that a restarted consumer finds its file. If
// several consumers of a group run on one machine, give each a different name.
//
// If a handler fails, the consumer only logs the failure, and does not get the message again. The exception is an
// [Orderly] consumer, which retries the message.
func Broadcast() ConsumerOption {
	return consumerOption(func(c *consumerConfig) { c.broadcast = true })
}

// OffsetDir sets the directory in which a [Broadcast] consumer stores its progress. The file is
// CLIENT_ID/GROUP/offsets.json in that directory, and has the format of RocketMQ's Java client. The default directory
// is .rocketmq_offsets in the user's home directory. RocketMQ calls this setting rocketmq.client.localOffsetStoreDir.
func OffsetDir(dir string) ConsumerOption {
	return consumerOption(func(c *consumerConfig) { c.offsetDir = dir })
}

// Concurrency sets the maximum number of handlers that run at the same time. The default is 20. RocketMQ calls this
// setting consumeThreadMax.
//
// The consumer divides n equally among the topics that have waiting messages. It divides each topic's share equally
// among the topic's queues that have waiting messages.
//
// The consumer keeps part of n in reserve, so that a queue with slow handlers cannot block the other queues. It
// reserves one handler for each queue that has none running, up to a quarter of n. For example, if n is 20 and only one
// of many queues has messages, 15 handlers run and 5 are reserved.
func Concurrency(n int) ConsumerOption {
	return consumerOption(func(c *consumerConfig) { c.concurrency = n })
}

// MaxAttempts sets how many times a message is handled before it is moved to the dead-letter queue. The first attempt
// counts, so the value 1 means no retry.
//
// The default is 0, and -1 means the same. With these values:
//   - An [Orderly] consumer has no limit.
//   - Other consumers use the group's setting at the broker (retryMaxTimes, 'goddard group create --retry-max').
//
// Unlike MaxAttempts, the group's setting and RocketMQ's maxReconsumeTimes count only the retries. Their default of 16
// means that a message is handled 17 times.
func MaxAttempts(n int) ConsumerOption {
	if n == -1 {
		n = 0
	}
	return consumerOption(func(c *consumerConfig) { c.maxAttempts = n })
}

// CommitInterval sets how often the consumer stores the group's progress (its consumer offsets). The default is 5
// seconds. RocketMQ calls this setting persistConsumerOffsetInterval.
func CommitInterval(d time.Duration) ConsumerOption {
	return consumerOption(func(c *consumerConfig) { c.commitInterval = d })
}

// RebalanceInterval sets how often the consumer checks which queues are assigned to it. The consumer also checks when a
// broker reports that members have joined or left, and when the route of a topic changes. The default is 20 seconds.
// RocketMQ calls this setting rocketmq.client.rebalance.waitInterval.
func RebalanceInterval(d time.Duration) ConsumerOption {
	return consumerOption(func(c *consumerConfig) { c.rebalance = d })
}

// CachedMessages limits the number of pulled messages that the consumer keeps for each queue. The default is 1000.
// RocketMQ calls this setting pullThresholdForQueue.
//
// A message counts from its pull until it and all earlier messages of its queue have been handled. Pulling pauses at
// the limit, but the last pull before the pause can exceed the limit by up to [PullBatch] messages.
func CachedMessages(n int) ConsumerOption {
	return consumerOption(func(c *consumerConfig) { c.cachedCount = n })
}

// CachedSpan limits how far the consumer pulls ahead of the oldest unfinished message of a queue, measured in offsets.
// The default is 2000. RocketMQ calls this setting consumeConcurrentlyMaxSpan.
//
// After a crash, all messages that follow an unfinished message are delivered again, so this option limits the number
// of such duplicates. An [Orderly] consumer does not pause its pulls at this limit.
func CachedSpan(n int) ConsumerOption {
	return consumerOption(func(c *consumerConfig) { c.maxSpan = n })
}

// CachedBytes limits the total body size, in bytes, of the messages that wait for a handler. Pulling pauses when either
// of two limits is reached:
//   - perQueue applies to each queue. The default is 100 MiB.
//   - total applies to all queues of the consumer together. The default is 512 MiB.
//
// Each limit must be at least 1 MiB. RocketMQ's closest settings are pullThresholdSizeForQueue and
// pullThresholdSizeForTopic.
//
// A queue with no waiting messages may always pull, even above the total limit, so that busy queues cannot block it.
// That pull fetches at most 256 KiB, or a single message if that is larger.
func CachedBytes(perQueue, total int) ConsumerOption {
	return consumerOption(func(c *consumerConfig) { c.cachedBytes, c.cachedTotal = perQueue, total })
}

// PullInterval sets a pause between two pulls from a queue, to limit the rate at which messages arrive. The default is
// 0, so the next pull follows immediately. RocketMQ calls this setting pullInterval.
func PullInterval(d time.Duration) ConsumerOption {
	return consumerOption(func(c *consumerConfig) { c.pullInterval = d })
}

// HandlerTimeout sets the time after which the context of a handler is canceled. The default is 15 minutes. RocketMQ
// calls this setting consumeTimeout.
func HandlerTimeout(d time.Duration) ConsumerOption {
	return consumerOption(func(c *consumerConfig) { c.handlerTimeout = d })
}

// DrainTimeout sets how long [Consumer.Close] waits for running handlers. Messages whose handlers take longer are
// delivered again. The default is 30 seconds. RocketMQ calls this setting awaitTerminationMillisWhenShutdown, and does
// not wait by default.
func DrainTimeout(d time.Duration) ConsumerOption {
	return consumerOption(func(c *consumerConfig) { c.drain = d })
}
