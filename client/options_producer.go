// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package client

import (
	"time"

	"github.com/goddard-mq/goddard/internal/wire/message"
)

// ProducerGroup sets the name of the producer group. All producers of one application should use the same name. The
// default is DEFAULT_PRODUCER. RocketMQ calls this setting producerGroup.
func ProducerGroup(group string) ProducerOption {
	return producerOption(func(c *producerConfig) { c.group = group })
}

// SendTimeout sets the timeout of a send, including all its retries. If the context has an earlier deadline, that
// deadline applies. The default is 3 seconds. RocketMQ calls this setting sendMsgTimeout.
func SendTimeout(d time.Duration) ProducerOption {
	return producerOption(func(c *producerConfig) { c.sendTimeout = d })
}

// TryTimeout sets the timeout of a single attempt to send, so that a broker that does not respond cannot use up the
// whole [SendTimeout]. The default is 1 second, and 0 means no separate timeout. RocketMQ calls this setting
// sendMsgMaxTimeoutPerRequest, and sets no such timeout by default.
//
// Normally, TryTimeout applies only if a retry remains and can go to a broker that has not been tried yet. Otherwise
// the attempt may use the rest of the SendTimeout. A broker may store a message although the attempt has timed out. The
// retry then creates a second copy with the same ID.
//
// # Topics with deduplication
//
// A topic may have a deduplication window, a period in which brokers drop repeated messages. All retries then go to the
// same broker group, so TryTimeout applies whenever a retry remains, even if there is no other broker. If the group has
// already stored the message, it drops the retry, and there is no second copy.
func TryTimeout(d time.Duration) ProducerOption {
	return producerOption(func(c *producerConfig) { c.tryTimeout = d })
}

// SendRetries sets how many times a failed send is retried. The default is 2, and 0 turns off all retries. The option
// covers two settings of RocketMQ, retryTimesWhenSendFailed and retryTimesWhenSendAsyncFailed.
//
// A send is retried after a connection failure, a timeout, or a refusal that another broker might not repeat, such as
// SYSTEM_BUSY. The retry normally goes to another broker if the topic has one. [Producer.Send] describes the
// exceptions.
//
// An attempt at an unreachable broker does not use up a retry. So if n is at least 1 and all brokers of the topic are
// unreachable, a send keeps trying until [SendTimeout] has passed.
func SendRetries(n int) ProducerOption {
	return producerOption(func(c *producerConfig) { c.retries = n })
}

// RetryNotDurable makes the producer retry after [ErrNotDurable]. That error means that a broker has stored the
// message, but the flush to disk or the replication did not finish in time. The option is off by default. RocketMQ
// calls it retryAnotherBrokerWhenNotStoreOK.
//
// The retries go to other brokers if the topic has any. They end as soon as a second copy is stored, whether or not
// that copy is durable. The message then exists twice.
//
// The option does not apply to:
//   - A message that must go to a particular queue, for example because it has a sharding key.
//   - A transactional message.
//   - A topic with a deduplication window.
func RetryNotDurable() ProducerOption {
	return producerOption(func(c *producerConfig) { c.retryNotDurable = true })
}

// SelectQueue sets a function that selects the queue for each message, from the writable queues of the message's topic.
// RocketMQ calls such a function a MessageQueueSelector. Without this option, [Message.ShardingKey] selects the queue.
//   - If f returns a queue, all attempts go to that queue, as with [Producer.SendTo].
//   - If f returns the zero Queue, the producer selects a queue itself, normally by round robin. A retry may then go to
//     another queue.
func SelectQueue(f func(m *Message, queues []Queue) Queue) ProducerOption {
	return producerOption(func(c *producerConfig) { c.selectQueue = f })
}

// CompressOver makes the producer compress message bodies that have at least the given size, in bytes. A body that does
// not become smaller is sent uncompressed. Batches are never compressed. The default is 4096. RocketMQ calls this
// setting compressMsgBodyOverHowmuch.
func CompressOver(bytes int) ProducerOption {
	return producerOption(func(c *producerConfig) { c.compressOver = bytes })
}

// Compression is a compression format for message bodies.
type Compression int32

// Compression formats for [CompressWith].
const (
	// Zlib is the format that all RocketMQ clients can read.
	Zlib Compression = Compression(message.CompressionZlib)
	// LZ4 is fast. Consumers need a client of RocketMQ 5 or of Goddard to read it.
	LZ4 Compression = Compression(message.CompressionLZ4)
	// Zstd is fast and compresses well. Consumers need a client of RocketMQ 5 or of Goddard to read it.
	Zstd Compression = Compression(message.CompressionZstd)
)

// CompressWith sets the format of compressed message bodies, see [CompressOver]. The default is [Zlib]. RocketMQ calls
// this setting compressType.
func CompressWith(c Compression) ProducerOption {
	return producerOption(func(p *producerConfig) { p.compression = c })
}

// TopicTemplate sets the template for auto-created topics. The default is TBW102. An empty name disables auto-creation
// for this producer. RocketMQ calls this setting createTopicKey.
//
// When a message is sent to a topic that does not exist, the broker creates the topic with the settings of the template
// topic. Brokers do this only with autoCreateTopicEnable=true.
func TopicTemplate(topic string) ProducerOption {
	return producerOption(func(c *producerConfig) { c.template = topic })
}

// NewTopicQueues sets the number of queues per broker for an auto-created topic. If the [TopicTemplate] has fewer write
// queues, the new topic gets that lower number. The default is 4. RocketMQ calls this setting defaultTopicQueueNums.
func NewTopicQueues(n int) ProducerOption {
	return producerOption(func(c *producerConfig) { c.templateQueues = n })
}

// Linger enables automatic batching, which is off by default. Send and SendAsync wait up to d for other messages to the
// same topic, and send them together in one request of at most maxBytes. The option corresponds to RocketMQ's settings
// autoBatch, batchMaxDelayMs and batchMaxBytes.
//
// Batching saves CPU time per message, but delays each message by up to d. Good values to start with are 5 ms and
// 256 KiB. Delayed messages and transactional messages are never batched. A topic without compaction stores a
// batched tombstone as an empty message (see [Message.Tombstone]).
//
// If a broker refuses a batch as illegal or too large, the producer sends its messages again in smaller batches, so
// that only the bad message fails.
func Linger(d time.Duration, maxBytes int) ProducerOption {
	return producerOption(func(c *producerConfig) { c.linger, c.lingerBytes = d, maxBytes })
}

// MaxInFlight limits the number of [Producer.SendAsync] calls that have no result yet. At the limit, further calls
// block. The default is 1024. RocketMQ calls this setting backPressureForAsyncSendNum.
func MaxInFlight(n int) ProducerOption {
	return producerOption(func(c *producerConfig) { c.inFlight = n })
}
